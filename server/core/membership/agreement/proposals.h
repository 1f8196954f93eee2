// The changes of the layout that wait at this node, and its attempts to have the voters choose them.
//
// One change is worked on at a time. Each attempt is one Proposer under a new ballot (paxos.h).
#pragma once

#include <absl/status/statusor.h>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <optional>
#include <string>
#include <vector>

#include "server/core/base/split_mix.h"
#include "server/core/membership/agreement/change.h"
#include "server/core/membership/agreement/spreading.h"
#include "server/core/membership/agreement/take_over.h"
#include "server/core/membership/agreement/votes.h"

namespace gyre {

class Proposals {
 public:
  static constexpr size_t kChangesMax = 64;  // that wait; beyond: RESOURCE_EXHAUSTED

  Proposals(const Knowledge& known, ControlPost& post, SplitMix& random, const TakeOver& take_over,
            Votes& votes, Spreading& spreading)
      : known_(known),
        post_(post),
        random_(random),
        take_over_(take_over),
        votes_(votes),
        spreading_(spreading) {}

  // The next three require that the cluster has formed.
  // An operator's change. It is answered by its deadline.
  void Ask(Now now, LayoutChange change, MembershipOutbox& out);
  // A change for which nobody waits (upkeep.h). REQUIRES: idle().
  void BeginUnasked(Now now, LayoutChange change, MembershipOutbox& out);
  // The layout that `what` would lead to, or why it cannot be made now.
  absl::StatusOr<Layout> Wanted(const LayoutChange::What& what) const;

  // Both return the layout that is chosen by this answer, if one is.
  std::optional<control::LayoutPush> Receive(Now now, NodeId from, const control::Prepared& prepared,
                                             MembershipOutbox& out);
  std::optional<control::LayoutPush> Receive(Now now, NodeId from, const control::Accepted& accepted,
                                             MembershipOutbox& out);

  void LayoutChanged(Now now, MembershipOutbox& out);
  // Begins an attempt for the first change that can be made on the layout of now; answers those that cannot.
  void Propose(Now now, MembershipOutbox& out);
  // Another node has begun a unanimous round.
  void StandBack(Now now);
  // The change stays, and is answered at its deadline or with the next layout.
  void EndAttempt() { proposer_.reset(); }
  // Drops all changes. Those that an operator waits for are answered with `status`.
  void AnswerAll(const absl::Status& status, MembershipOutbox& out);

  // Gives up on changes whose time is over.
  void Expire(Now now, MembershipOutbox& out);
  // Asks the voters again, or begins the next attempt, when it is time.
  void Retry(Now now, MembershipOutbox& out);
  Instant next_deadline(Instant at_most) const;
  bool idle() const { return changes_.empty(); }

 private:
  // A change and what may have become of it: set when voters were asked to accept a layout with it, and
  // neither that one nor another is known to be chosen.
  struct Pending {
    struct Offer {
      uint64_t epoch = 0;
      uint64_t digest = 0;
    };
    LayoutChange change;
    std::optional<Offer> offer;
    bool unasked = false;  // nobody waits for an answer
    Instant since = {};    // when it was asked for
  };

  std::vector<NodeId> AskedUnanimously(const Layout& wanted) const;
  bool IsTimeForUnanimity(Now now, const Layout& wanted) const;
  void AskVoters(Now now, MembershipOutbox& out);
  std::optional<control::LayoutPush> Heed(Now now, Proposer::Verdict verdict, MembershipOutbox& out);
  void AnswerFirst(absl::Status status, MembershipOutbox& out);
  void TellOfUnasked(const absl::Status& status, MembershipOutbox& out);
  void JudgeOffer(MembershipOutbox& out);
  absl::Status StatusAtDeadline(const Pending& pending) const;

  const Knowledge& known_;
  ControlPost& post_;
  SplitMix& random_;
  const TakeOver& take_over_;
  Votes& votes_;
  Spreading& spreading_;
  std::deque<Pending> changes_;       // the first is being worked on
  std::optional<Proposer> proposer_;  // of the first change
  Instant retry_at_;                  // when proposer_ asks again, or gives way to the next attempt
  int refusals_ = 0;                  // in a row
  std::string unasked_said_;
};

}  // namespace gyre
