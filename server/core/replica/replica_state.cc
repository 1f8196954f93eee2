// The transitions of a replica's life cycle.
#include "server/core/replica/replica_state.h"

#include <algorithm>
#include <cassert>

namespace gyre {
namespace {

// Whether this node was a member before the rebalance under way, if there is one.
bool IsEstablishedMember(const Turn& turn) {
  const Layouts& layouts = turn.layouts;
  const bool goes_forward = layouts.moving() && !layouts.view->layout.abort;
  return (goes_forward ? layouts.other : layouts.view)->ring.IndexOf(turn.self) >= 0;
}

}  // namespace

ReplicaState::ReplicaState(bool refilling, const CutMarks& stored, Orphans orphans)
    : store_(refilling ? StoreState::kRefilling : StoreState::kComplete),
      leftover_(!refilling && stored.vouched >= std::max(stored.cut, stored.all) ? LeftoverRows::kTrusted
                                                                                 : LeftoverRows::kSuspect),
      holds_data_(!stored.excused.is_zero()),  // Every node that has joined has an excuse.
      orphans_(std::move(orphans)) {}

RangeState ReplicaState::RangeOf(std::string_view row_key) const {
  if (IsIncoming(row_key)) return incoming_state_;
  return refilled_.Contain(row_key) ? RangeState::kRefilled : RangeState::kNormal;
}

void ReplicaState::AssertInvariants() const {
  assert(refilled_.empty() || (refilling() && incoming_.empty()));
  assert(!refilling() || leftover_ == LeftoverRows::kSuspect);
}

void ReplicaState::OnFirstLayout(const Turn& turn, bool restarted) {
  assert(rollback_ == RollbackCheck::kPassed);
  if (!restarted || refilling()) return;
  rollback_ = RollbackCheck::kWaiting;
  rollback_deadline_ = turn.now.steady + kRollbackWaitMax;
}

void ReplicaState::OnReplicasChanged() {
  ++version_;
  refilled_ = {};
  cleaning_up_ = false;
}

void ReplicaState::OnMembersChanged(const Turn& turn, bool was_member) {
  const bool another_rebalance =
      std::exchange(fence_, turn.view()->layout.fence) != turn.view()->layout.fence;
  if (turn.layouts.Joins(turn.self)) {
    // A store that has never been a member's has nothing to keep.
    if (another_rebalance)
      leftover_ = was_member && !refilling() ? LeftoverRows::kUnchecked : LeftoverRows::kSuspect;
  } else if (!IsEstablishedMember(turn) || leftover_ == LeftoverRows::kUnchecked) {
    leftover_ = LeftoverRows::kSuspect;
  }
  if (!turn.layouts.HasMember(turn.self)) {
    role_ = MemberRole::kNonMember;
  } else {
    // A node that becomes a member without a rebalance has had no time to hear the others.
    const bool joins = !IsEstablishedMember(turn) || role_ == MemberRole::kNonMember;
    role_ = joins ? MemberRole::kJoining : MemberRole::kMember;
  }
  AssertInvariants();
}

bool ReplicaState::CheckRollback(const Turn& turn, uint64_t senders_epoch, bool missed_cut) {
  assert(!rolled_back());
  if (missed_cut && turn.layouts.HasMember(turn.self) && !refilling()) {
    // The later layout may say that this node has left, and the cut went on without it.
    if (senders_epoch > turn.layouts.mark().epoch) return false;
    if (role_ == MemberRole::kMember) {
      rollback_ = RollbackCheck::kRolledBack;
      return false;
    }
  }
  rollback_ = RollbackCheck::kPassed;
  return true;
}

void ReplicaState::OnNoPeers() {
  if (awaits_first_heartbeat()) rollback_ = RollbackCheck::kPassed;
}

void ReplicaState::OnTick(Instant now) {
  if (rollback_ == RollbackCheck::kWaiting && now >= rollback_deadline_) rollback_ = RollbackCheck::kTimedOut;
}

void ReplicaState::OnHeartbeatAccepted(const Turn& turn) {
  if (role_ == MemberRole::kJoining && IsEstablishedMember(turn)) role_ = MemberRole::kMember;
}

void ReplicaState::OnRangesRefilled(KeySpans spans) {
  assert(refilling());
  refilled_ = std::move(spans);
  AssertInvariants();
}

bool ReplicaState::OnAllRangesCompared(const Turn& turn) {
  assert(refilling());
  const StoreState next =
      turn.layouts.OthersHandOverAllTo(turn.self) ? StoreState::kAwaitingHandover : StoreState::kComplete;
  if (std::exchange(store_, next) != next) ++version_;
  if (!refilling()) refilled_ = {};
  return !refilling();
}

void ReplicaState::SetIncoming(KeySpans spans, RangeState state) {
  if (has_incoming_ranges() || !spans.empty()) ++version_;
  incoming_ = std::move(spans);
  incoming_state_ = state;
  AssertInvariants();
}

void ReplicaState::OnLeftoverChecked(bool cut_stood_still) {
  assert(leftover_ == LeftoverRows::kUnchecked);
  leftover_ = cut_stood_still ? LeftoverRows::kTrusted : LeftoverRows::kSuspect;
}

void ReplicaState::OnLeftoverErased() {
  if (!refilling()) leftover_ = LeftoverRows::kTrusted;
}

void ReplicaState::OnCleanupStatus(const Turn& turn, const CleanupStatus& status) {
  const bool member = turn.layouts.HasMember(turn.self);
  const bool none_left = !turn.layouts.moving() && status.done;
  if (member && none_left) OnLeftoverErased();
  if (member || status.has_rows_or_hints) {
    holds_data_ = true;
  } else if (none_left && !status.may_get_hints) {
    holds_data_ = false;
  }
}

}  // namespace gyre
