// This node's votes about the next layout, and what they bind it to.
//
// Why an abort and the retirement of what it goes back to exclude each other: a voter helps to abort only
// before it commits itself to the newest layout (Moves::committed), and does not commit itself after; and
// of the same voters an abort needs a majority, the retirement so many that the others are none. Once those
// are known to be committed an abort can not be chosen any more, and whoever helped it is free again.
#pragma once

#include <absl/status/status.h>
#include <algorithm>
#include <cstdint>
#include <optional>
#include <set>

#include "server/core/membership/agreement/take_over.h"
#include "server/core/membership/base/paxos.h"
#include "server/core/membership/base/post.h"
#include "server/core/membership/lifecycle/store_check.h"

namespace gyre {

class Votes {
 public:
  Votes(const Knowledge& known, ControlPost& post, const TakeOver& take_over, const StoreCheck& store)
      : known_(known), post_(post), take_over_(take_over), store_(store) {}
  // After the layouts were loaded. Errors: as LoadOne.
  absl::Status Load(const Persisted& persisted);

  // True: it has promised another node's unanimous round, so this node's own attempt must rest.
  [[nodiscard]] bool Receive(Now now, control::Peer from, const control::Prepare& prepare,
                             MembershipOutbox& out);
  void Receive(Now now, control::Peer from, const control::Accept& accept, MembershipOutbox& out);
  // `from` has said that it knows the layout of `epoch_there`.
  void HeardOfEpoch(NodeId from, uint64_t epoch_there, MembershipOutbox& out);
  // Before the first layout becomes active, if this node has helped to form it.
  void Formed();
  // A newer layout is active. `taken_over`: it ends the take-over that this node has promised.
  void LayoutChanged(bool taken_over, MembershipOutbox& out);

  // A ballot that no life of this node has used.
  Ballot NextBallot(Now now, bool unanimous, MembershipOutbox& out);
  void SawRound(uint64_t round) { round_ = std::max(round_, round); }

  // What it has accepted as the successor of the newest layout.
  const std::optional<Layout>& accepted() const { return acceptor_.accepted; }
  // It has lost its store, and with it what it voted for: it does not vote before the next layout.
  bool Abstains() const;
  // It is a voter, and sure that it has accepted no successor of the newest layout.
  bool AcceptedNothing() const {
    return known_.view() && known_.IsVoter() && !accepted() && !Abstains() && !store_.unchecked() &&
           !take_over_.under_way();
  }
  // It abstains, and knows that the next layout gives it its vote back.
  bool AwaitsNextLayout() const { return Abstains() && abstention_->known; }
  // The next three require that the cluster has formed.
  bool MayAbort() const;
  bool IsSuccessor(const Layout& layout) const;
  // Whether this node may not commit itself to the newest layout now.
  bool IsBound(Now now) const;

 private:
  bool IsMyVote(Now now, control::Peer from, LayoutBase base, bool unanimous, MembershipOutbox& out);
  bool MayAccept(const Layout& layout) const;
  void VotesReturn(uint64_t after_epoch, MembershipOutbox& out);
  void PersistVote(MembershipOutbox& out) const;

  const Knowledge& known_;
  ControlPost& post_;
  const TakeOver& take_over_;
  const StoreCheck& store_;
  AcceptorState acceptor_;                    // for the newest layout's successor
  uint64_t round_ = 0;                        // the highest ballot round used or seen
  std::optional<Instant> abort_promised_at_;  // an abort of the newest layout asked for this node's promise
  std::optional<Abstention> abstention_;      // since its store was lost
  std::set<NodeId> heard_voters_;             // that said in this life which layout they know
};

}  // namespace gyre
