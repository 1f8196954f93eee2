// The life cycle of a replica: which of its rows can be trusted, and what it may therefore do with them.
//
// A replica that lacks a row says "this key does not exist". That is wrong if it has lost its store, or has
// yet to copy a range that a rebalance gave it. And a replica that has a row says "this value is live". That
// is wrong if its disk has missed deletes whose tombstones are gone. Tombstones are erased behind the *stable
// cut*, a timestamp up to which all members have seen every delete (gc/stable_cut.h).
//
// Five enums track these doubts. They change separately, because a store can be lost during a rebalance. The
// replica is *complete* for a key if its store is complete and the key's range is normal. In all other states
// it does less:
//
//   store              range     | serves    is a source   accepts   verifies
//                                | clients   for a copy    writes    its rows
//   -----------------------------+---------------------------------------------
//   complete           normal    | yes       yes           yes       no
//   complete           clearing  | no        no            no        (1)
//   complete           pending   | no        no            yes       (1)
//   refilling          normal    | no        no            yes       yes
//   refilling          refilled  | yes       no            yes       yes
//   refilling          clearing  | no        no            no        yes
//   refilling          pending   | no        no            yes       yes
//   awaiting handover  any       | as while refilling                no
//
//   (1) Yes, unless LeftoverRows is kTrusted.
//
// To *verify* a row means to erase those of its values below the stable cut that all complete replicas lack
// (repair/vetter.h). In every row of the table, the replica takes part in anti-entropy, and erases the
// tombstones that row_cuts.h allows. message/erasure.h lists the other reasons to erase a row.
#pragma once

#include <cstdint>
#include <string_view>
#include <utility>

#include "server/core/layout/key_span.h"
#include "server/core/message/turn.h"
#include "server/core/replica/orphans.h"

namespace gyre {

//   kRefilling ──────────────────────────▶ kComplete
//       └───────▶ kAwaitingHandover ───────────┘
//
// A node starts in kRefilling if its data directory shows that the store was lost, rebuilt or rolled back. It
// then skips the RollbackCheck.
enum class StoreState : uint8_t {
  kComplete,
  // The node may have forgotten writes that it acknowledged, and any other replica may have the only other
  // copy. So the refill ends only when each range was compared with each of its other replicas, except those
  // declared dead (repair/exchange/refill_progress.h). A range without another replica stays empty.
  kRefilling,
  // A, B and C shrink to A, which then loses its disk. A has no replica to compare with, but B and C are
  // about to offer it their rows. A accepts and confirms those as if its store were complete. Its refill ends
  // only when B and C have finished, or are no longer awaited (lifecycle/former_members.h).
  kAwaitingHandover,
};

//   In a rebalance (rebalance.h):  kNormal ──▶ kClearing ──▶ kPending ──▶ kNormal
//   In a refill:                            kNormal ◀──▶ kRefilled
enum class RangeState : uint8_t {
  kNormal,
  kClearing,  // The range is moving to this node, which first erases its suspect leftover rows there.
  kPending,   // The range is moving to this node, which is copying its rows.
  // The refill has finished this range, but not all others, for example because one member is down. With
  // local quorums, the replicas of this node's region suffice. During a rebalance the refill goes on, but no
  // range has this state.
  kRefilled,
};

//   kNonMember ──▶ kJoining ──▶ kMember ──▶ kNonMember      An aborted join also leads to kNonMember.
enum class MemberRole : uint8_t {
  kNonMember,  // The node is in no active layout, so the stable cut advances without it.
  // The node is becoming a member, so its own cut may be behind the cluster's. That ends with the rebalance,
  // or with the next heartbeat if there was none.
  kJoining,
  kMember,
};

// *Leftover rows* lie outside the ranges that this node holds completely. Usually they have moved away, or
// come from an aborted rebalance. They receive no deletes, but they may be the last copies.
enum class LeftoverRows : uint8_t {
  kTrusted,    // The stable cut has never advanced without this store, so they hold no forgotten delete.
  kUnchecked,  // The node is joining again, and has yet to hear whether the cut has advanced meanwhile.
  kSuspect,    // They may hold deleted values. That lasts until they are erased, or a new join checks them.
};

// A node that restarts may run on an older copy of its disk, with values that were deleted since. The first
// heartbeat shows that: its GC watermark is above any cut that this disk has held. A newer copy lacks only
// writes, and is noticed by the reach that a peer remembers (rollback_witnesses.h).
//
//   kWaiting ──▶ kTimedOut      Both lead to kPassed or kRolledBack. A later heartbeat can still lead from
//                               kPassed to kRolledBack, which is final.
enum class RollbackCheck : uint8_t {
  kWaiting,   // Clients are refused, for five seconds at most.
  kTimedOut,  // Clients are served, perhaps with stale values. Hints and peers wait for the heartbeat.
  kPassed,
  kRolledBack,  // The node does nothing more with this store. It restarts, and refills the store.
};

enum class ReadPurpose : uint8_t {
  kClient,
  kCopy,  // For another replica's rebalance, refill or verification.
  kHint,  // A client's read of a hint that this node holds as a fallback.
};

// Invariants:
//   - Refilled ranges exist only while the store is not complete, and never beside clearing or pending ones.
//   - While the store is not complete, leftover rows are suspect.
// Only the events change a state. Not thread-safe.
class ReplicaState {
 public:
  // `stored` and `orphans` are what the last run left on disk.
  ReplicaState(bool refilling, const CutMarks& stored, Orphans orphans);

  // The columns of the table. A span is the row keys from `begin` up to, but excluding, `end`.
  bool CanServeRead(std::string_view row_key, ReadPurpose purpose) const {
    if (refilling()) return purpose == ReadPurpose::kClient && refilled_.Contain(row_key);
    return purpose == ReadPurpose::kHint || !IsIncoming(row_key);
  }
  bool CanServeSpan(std::string_view begin, std::string_view end, ReadPurpose purpose) const {
    if (refilling()) return purpose == ReadPurpose::kClient && refilled_.Cover(begin, end);
    return IsComplete(begin, end);
  }
  bool CanAcceptWrite(std::string_view row_key) const {
    return incoming_state_ != RangeState::kClearing || !incoming_.Contain(row_key);
  }
  bool MayHoldDeletedValue(std::string_view row_key) const {
    return leftover_ != LeftoverRows::kTrusted && !IsComplete(row_key) &&
           store_ != StoreState::kAwaitingHandover;
  }

  // Whether the store is complete, and the range is normal. Only then does a missing row prove anything.
  bool IsComplete(std::string_view row_key) const { return !refilling() && !IsIncoming(row_key); }
  bool IsComplete(std::string_view begin, std::string_view end) const {
    return !refilling() && !incoming_.Meet(begin, end);
  }
  bool all_complete() const { return !refilling() && !has_incoming_ranges(); }
  // Whether the refill has yet to finish the key's range.
  bool AwaitsRefill(std::string_view row_key) const { return refilling() && !refilled_.Contain(row_key); }

  StoreState store() const { return store_; }
  RangeState RangeOf(std::string_view row_key) const;
  MemberRole role() const { return role_; }
  LeftoverRows leftover() const { return leftover_; }
  RollbackCheck rollback() const { return rollback_; }

  bool refilling() const { return store_ != StoreState::kComplete; }  // Includes kAwaitingHandover.
  bool has_incoming_ranges() const { return !incoming_.empty(); }     // Clearing or pending ones.
  bool has_refilled_ranges() const { return !refilled_.empty(); }
  bool awaits_first_heartbeat() const { return rollback_ < RollbackCheck::kPassed; }
  bool rolled_back() const { return rollback_ == RollbackCheck::kRolledBack; }
  bool rollback_stops_clients() const { return rollback_ == RollbackCheck::kWaiting || rolled_back(); }
  // True once the cleanup has begun. Rows that no layout gives this node are then refused.
  bool is_cleaning_up() const { return cleaning_up_; }
  // Whether the node is a member, or has yet to hand over rows or hints that it received as one.
  bool holds_data() const { return holds_data_; }
  const Orphans& orphans() const { return orphans_; }

  // Rises whenever the proof for an erasure, or the cut of a page being read, may have become invalid. Each
  // such request carries the version at its start, and is rejected if that has changed.
  uint64_t version() const { return version_; }

  // Layouts. `restarted` means that the store was used before.
  void OnFirstLayout(const Turn& turn, bool restarted);
  void OnReplicasChanged();
  // Follows OnReplicasChanged. `was_member` says whether this store has ever belonged to a member.
  void OnMembersChanged(const Turn& turn, bool was_member);

  // The rollback check. `missed_cut` says that the heartbeat's GC watermark is above every cut that this
  // store should have held (DurableWatermarks::HasMissed). Returns false if the heartbeat must be ignored.
  bool CheckRollback(const Turn& turn, uint64_t senders_epoch, bool missed_cut);
  // A peer knows a later reach of this node than its store does (consensus/voting_right.h).
  void OnOlderCopy() {
    if (role_ == MemberRole::kMember && !refilling()) rollback_ = RollbackCheck::kRolledBack;
  }
  void OnNoPeers();
  void OnTick(Instant now);
  void OnHeartbeatAccepted(const Turn& turn);

  // The refill. Both require refilling(). The second returns true if the store is now complete.
  void OnRangesRefilled(KeySpans spans);
  bool OnAllRangesCompared(const Turn& turn);

  // A rebalance. `spans` are all ranges that are moving to this node.
  void OnRangesClearing(KeySpans spans) { SetIncoming(std::move(spans), RangeState::kClearing); }
  void OnRangesPending(KeySpans spans) { SetIncoming(std::move(spans), RangeState::kPending); }
  void OnRangesComplete() { SetIncoming({}, RangeState::kNormal); }
  void OnOrphansAdopted(Orphans orphans) { orphans_ = std::move(orphans); }

  // Leftover rows. The first requires kUnchecked.
  void OnLeftoverChecked(bool cut_stood_still);
  void OnLeftoverErased();

  // The cleanup after a rebalance.
  struct CleanupStatus {
    bool done = false;
    bool has_rows_or_hints = false;  // That it must hand over.
    bool may_get_hints = false;      // From calls under way. It matters only for a non-member.
  };
  void OnCleanupBegun() { cleaning_up_ = true; }
  void OnCleanupStatus(const Turn& turn, const CleanupStatus& status);
  // A replica that had confirmed moved rows may have lost them, so erasures that still wait must not happen.
  void OnHandoverRevoked() { ++version_; }

 private:
  static constexpr Duration kRollbackWaitMax = Seconds(5);

  bool IsIncoming(std::string_view row_key) const {
    return has_incoming_ranges() && incoming_.Contain(row_key);
  }
  void SetIncoming(KeySpans spans, RangeState state);
  void AssertInvariants() const;

  StoreState store_;
  MemberRole role_ = MemberRole::kMember;
  LeftoverRows leftover_;
  RollbackCheck rollback_ = RollbackCheck::kPassed;
  RangeState incoming_state_ = RangeState::kNormal;
  bool cleaning_up_ = false;
  bool holds_data_;
  KeySpans incoming_;
  KeySpans refilled_;
  Orphans orphans_;
  Instant rollback_deadline_;
  uint64_t fence_ = 0;  // Layout::fence of the newest layout, which identifies its rebalance.
  uint64_t version_ = 0;
};

}  // namespace gyre
