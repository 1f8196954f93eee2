// Advances the *stable cut*: a timestamp up to which every replica has seen every write and delete.
//
// A delete leaves a tombstone. If the tombstone were erased while a replica, a hint or a running call still
// had the deleted value, that value would return. So a tombstone stays until the cluster has proved that no
// such copy is left. The proof has four stages. Each member reports one timestamp for each stage in its
// heartbeats, and raises a stage to T only when all members have reached T in the stage before:
//
//   1. ready      My clock has passed T, and my writes up to T have reached a replica (readiness.h).
//   2. confirmed  I have promised on disk to assign only timestamps above T, and to store no hint with a
//                 value from T or earlier. My earlier operations have ended, and I hold no hints with values
//                 (*data hints*).
//   3. exchanged  Since all members confirmed T, I have run anti-entropy with the replicas whose ids are
//                 above mine, and repaired every difference.
//   4. cut        I have saved on disk that all members have exchanged for T. I now *hold* the cut T.
//
// After stage 2, no new write at or below T can appear. After stage 3, all replicas agree on those writes.
// The lowest cut of all members is the *GC watermark*, and collector.h erases the tombstones up to it. A copy
// that was still in the network is refused when it arrives (replica/merge_policy.h), and a disk that was
// restored from a snapshot is detected (RollbackCheck in replica/replica_state.h). docs/design/deletes.md
// lists the limits, such as the loss of every replica that has seen the delete.
//
// There is no leader, and one member that is down holds the cut back until it returns or is declared dead.
// Nobody confirms during a rebalance, or while a former member may hold the only copy of a write. Below the
// cut, such a write would be taken for a deleted one.
//
// A replica with a full disk refuses the values that it lacks, so stage 3 stalls. If its own expired values
// had to wait for the cut, it would stay full. So while any disk is full, the members erase each value whose
// expiry they have all confirmed (Cuts::expired). That needs no agreement on the rows, because the value's
// version vector stays as a tombstone, and still supersedes whatever the value had replaced.
//
// tests/cases/cut_traces_test.cc has the traces that break weaker rules.
#pragma once

#include <cstdint>

#include "server/core/gc/readiness.h"
#include "server/core/gc/watermark_tracker.h"

namespace gyre {

// What the rest of the node tells the stable cut in each round.
struct CutFacts {
  bool heartbeat_due = false;  // These two are as in HeartbeatSender.
  bool heartbeat_due_soon = false;
  bool refilling = false;
  bool has_incoming_ranges = false;
  // The node may hold moved rows that it has yet to offer to their new replicas. Under a cut that has passed
  // those rows, some replicas would accept them and others would not.
  bool hands_over = false;
  bool disk_takes_writes = false;
  bool hints_counted = false;    // Handoff::counted.
  bool hints_all_known = false;  // Handoff::knows_all.
  bool holds_data_hints = false;
  RunningOps ops = {};
  Timestamp exchanged;        // Exchange::exchanged.
  int64_t clock_step_ms = 0;  // StepFilter::step_ms.

  bool incomplete() const { return refilling || has_incoming_ranges; }
};

// Invariants: `confirmed` and `cut` are reported only once they are durable. A node with an incomplete store
// reports neither an exchange nor a cut. Not thread-safe.
class StableCut {
 public:
  // `drift_ms` is how far apart correct clocks may be, and `leased` is the highest timestamp that the last
  // run may have assigned. The references must outlive this.
  StableCut(WatermarkTracker& tracker, Watermarks& watermarks, uint64_t drift_ms, Timestamp leased)
      : tracker_(tracker),
        watermarks_(watermarks),
        drift_ms_(drift_ms),
        readiness_(tracker.disk().durable().confirmed, leased) {}

  // Runs the four stages once, and then updates the GC watermark. REQUIRES: turn.view().
  void Advance(const Turn& turn, const CutFacts& facts);
  // This node's progress at the last Advance.
  const peer::CutReport& report() const { return report_; }
  // The lowest timestamp that any member has reached in `stage`.
  Timestamp Lowest(const Turn& turn, CutStage stage) const {
    return tracker_.reports().Lowest(turn, report_, stage);
  }

 private:
  void AdvanceReady(const Turn& turn, const CutFacts& facts);
  void AdvanceConfirmed(const Turn& turn, const CutFacts& facts);
  void AdvanceExchanged(const CutFacts& facts);
  void AdvanceCut(const Turn& turn, const CutFacts& facts);
  void AdvanceExpired(const Turn& turn);
  void Confirm(const Turn& turn, const CutFacts& facts);

  WatermarkTracker& tracker_;
  Watermarks& watermarks_;
  const uint64_t drift_ms_;
  Readiness readiness_;
  peer::CutReport report_;
  Timestamp candidate_;        // The timestamp that is being confirmed, or 0.
  OpId begun_before_ = 0;      // The candidate waits for the operations below this id.
  Timestamp first_candidate_;  // Of this run, or 0.
};

}  // namespace gyre
