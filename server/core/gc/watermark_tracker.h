// Learns from the heartbeats of other members how far the stable cut has advanced, and updates this node's
// watermarks and ReplicaState.
//
// Every node learns the GC watermark that way. But a node that starts, joins or refills has missed some of
// the stages of stable_cut.h, and needs to know more:
//
//   - After a start: is its disk an older copy? Admits checks that.
//   - After the loss of its store, or when it joins: which timestamps have the members confirmed? It must
//     write above them (LearnWriteBound).
//   - When it joins again: has the cut advanced without it? Then its leftover rows are suspect.
//   - When it has copied rows: which cut do its sources hold? It takes that cut over (CutOfSources).
#pragma once

#include "server/core/gc/durable_watermarks.h"
#include "server/core/gc/member_reports.h"

namespace gyre {

// Methods that take a Turn require a layout, unless they say otherwise. Not thread-safe.
class WatermarkTracker {
 public:
  // `stored` is what the last run left on disk. The references must outlive this.
  WatermarkTracker(const CutMarks& stored, uint64_t drift_ms, ReplicaState& state, Watermarks& watermarks)
      : drift_ms_(drift_ms),
        state_(state),
        watermarks_(watermarks),
        disk_(stored, watermarks, state, reports_) {}

  // Runs the rollback check on a heartbeat from a peer with a layout of `epoch`. Returns false if the
  // heartbeat must be ignored.
  bool Admits(const Turn& turn, uint64_t epoch, const peer::CutReport& report) {
    return state_.CheckRollback(turn, epoch, disk_.HasMissed(report.gc_watermark)) && reports_.Admits(epoch);
  }
  // Stores the report. Unless it was overtaken, one of the two updates must follow.
  MemberReports::Arrival OnHeartbeat(NodeId from, const MemberReports::Entry& entry);
  // The first looks at one report only. The second also finds the lowest cut, with `own` for this node.
  void UpdateFrom(const Turn& turn, const peer::CutReport& report);
  void UpdateFromAll(const Turn& turn, const peer::CutReport& own);

  void OnPeerLost(NodeId node) { reports_.OnPeerLost(node); }
  void OnReplicasChanged(const Turn& turn);
  void OnRefillComplete(const Turn& turn) { disk_.SaveAfterRefill(turn, CutOfSources(turn)); }
  // Returns true once, when the node may assign timestamps again. It needs no layout.
  bool LearnWriteBound(const Turn& turn);

  // The cut that this node's copied rows are good for. The sources may have left or be down by now, but each
  // of them has held the GC watermark.
  Timestamp CutOfSources(const Turn& turn) const;
  // Whether a joining node has saved its excused cut (durable_watermarks.h). It must not report its sync
  // before. After a restart as a member, it would otherwise take its low cut for the sign of an older copy.
  bool excuse_is_durable() const;
  bool is_member() const { return state_.role() != MemberRole::kNonMember; }

  const MemberReports& reports() const { return reports_; }
  DurableWatermarks& disk() { return disk_; }

 private:
  void Apply(const Turn& turn, const peer::CutReport& report);
  void FinishUpdate(const Turn& turn);

  const uint64_t drift_ms_;
  ReplicaState& state_;
  Watermarks& watermarks_;
  MemberReports reports_;
  DurableWatermarks disk_;
};

}  // namespace gyre
