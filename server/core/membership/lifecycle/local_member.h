// This node's own membership: whether it may serve clients after a start, and how it leaves.
//
// Admission. Suppose that C was removed while it was down. If C served clients after its start, it would
// answer from old rows, and accept writes that no reader looks for. So a member that restarts serves only
// once it is *confirmed*, which takes one of these:
//
//   - A member that has been running for some seconds has the same layout as C.
//   - A majority of the voters, counting C, has the same layout. This lets a whole cluster start quickly.
//   - Five seconds pass in which no node reports a later layout. Otherwise a lone survivor could not serve.
//
// Departure. An operator's plan removes C, and a rebalance copies C's rows to their new replicas
// (base/moves.h). C serves throughout. When the rebalance has ended, C is a *former member*:
//
//   1. C hands over the rows and hints that it still has (movement/range_cleanup.h). Some may be last copies.
//   2. C records durably that it has finished, and announces that to the members, which have been waiting for
//      it (former_members.h).
//   3. When a member echoes the announcement in its gossip, or after five seconds, C logs that it may be
//   stopped.
//
// If C was down during its removal, it takes the same steps at its next start, but serves no clients, and
// exits by itself. If C was declared dead, it exits at once: its rows may predate deletes that the others
// have forgotten.
#pragma once

#include <absl/status/status.h>
#include <cstdint>
#include <optional>
#include <set>
#include <string>

#include "server/core/membership/base/codec.h"
#include "server/core/membership/base/knowledge.h"
#include "server/core/membership/base/outbox.h"
#include "server/core/membership/lifecycle/lost_side.h"
#include "server/core/membership/lifecycle/twin.h"

namespace gyre {

// Invariants: kRefused is final for this process, and the departure never goes back. The two are separate,
// because a node that leaves in order stays confirmed until it is stopped.
class LocalMember {
 public:
  LocalMember(const Knowledge& known, const LostSide& lost_side) : known_(known), lost_side_(lost_side) {}
  // Call it after the layouts were loaded. Errors: as LoadOne.
  absl::Status Load(const Persisted& persisted);

  // Looks for news of a second process with this node's id (twin.h). Call it before the address book takes
  // the hello, and OnHello afterwards.
  void CheckForTwin(Now now, const control::Hello& hello, MembershipOutbox& out);
  void OnHello(Now now, NodeId from, const control::Hello& hello);
  // Call it just before `next` becomes active.
  void BeforeLayout(const Layout& next);
  // Ends or resumes the admission check.
  void Tick(Now now, MembershipOutbox& out);
  // Call it after each input. Returns true when the announcement of step 2 must be sent.
  [[nodiscard]] bool AdvanceDeparture(Now now, MembershipOutbox& out);

  // Whether this node may serve clients.
  bool confirmed() const { return admission_ == Admission::kConfirmed; }
  // Whether this node's hellos should ask for an immediate answer.
  bool WantsAnswers(Now now) const;
  // Whether step 1 has ended, in this run or an earlier one.
  bool handed_over() const { return handed_over_; }
  bool may_be_stopped() const { return departure_ == Departure::kDone && leaves_in_order_; }
  // If this node has no part in the cluster any more, a sentence for the operator. Otherwise empty.
  std::string WhyRemoved() const;

 private:
  //   kChecking ◀──▶ kConfirmed      Both can lead to kRefused.
  enum class Admission : uint8_t {
    kChecking,   // It has restarted as a member, or the cluster seems to be taken over (lost_side.h).
    kConfirmed,  // A node that starts without a layout, or as the only member, begins here.
    kRefused,    // It was removed while it was away, was declared dead, or has a twin.
  };
  //   kStaying ──▶ kHandingOver ──▶ kAnnouncing ──▶ kDone      A node that is declared dead skips to kDone.
  enum class Departure : uint8_t {
    kStaying,      // It is not a former member, though its removal may be under way.
    kHandingOver,  // Step 1.
    kAnnouncing,   // Step 2.
    kDone,         // Step 3.
  };

  bool is_former_member() const { return known_.layouts().IsFormerMember(known_.self()); }
  bool is_dead() const { return known_.layouts().GaveUp(known_.self()); }
  bool NeedsConfirmation() const;
  void CountConfirmation(Now now, NodeId from, const control::Hello& hello);
  void BeginHandover(MembershipOutbox& out);
  void BeginAnnouncing(Now now, MembershipOutbox& out);
  void Depart(MembershipOutbox& out);

  const Knowledge& known_;
  const LostSide& lost_side_;

  Admission admission_ = Admission::kConfirmed;
  std::optional<Instant> confirm_at_;  // When the node confirms itself, if no member has.
  std::set<NodeId> agreeing_;          // The members that have reported this node's newest layout.
  Twin twin_;

  Departure departure_ = Departure::kStaying;
  bool leaves_in_order_ = false;  // The node was confirmed when its removal began, and so missed no write.
  Instant announce_until_;
  // These two are durable.
  bool handed_over_ = false;
  uint64_t refused_records_ = 0;  // The members refused so many records of the hand-over as too old.
};

}  // namespace gyre
