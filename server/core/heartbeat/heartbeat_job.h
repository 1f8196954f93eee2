// Connects heartbeats with the two agreements that they carry: on the time, and on the stable cut.
//
// Each round (heartbeat_sender.h) advances the stable cut, sends a heartbeat if one is due, and checks this
// node's clock and its condition (self_check.h). Each heartbeat that arrives updates both agreements, and the
// sender's condition.
#pragma once

#include "server/core/coordinator/coordinator.h"
#include "server/core/gc/blockers.h"
#include "server/core/gc/stable_cut.h"
#include "server/core/heartbeat/cluster_clock.h"
#include "server/core/heartbeat/heartbeat_sender.h"
#include "server/core/heartbeat/self_check.h"
#include "server/core/message/background_job.h"
#include "server/core/movement/range_cleanup.h"
#include "server/core/repair/exchange/exchange.h"

namespace gyre {

// Not thread-safe.
class HeartbeatJob final : public BackgroundJob {
 public:
  // They must outlive the job.
  struct Parts {
    Replica& replica;
    ClusterClock& clock;
    Exchange& exchange;
    const Coordinator& coordinator;
    const Restarts& restarts;
    const Handoff& handoff;
    const RangeCleanup& cleanup;
  };
  // `stored` is what the last run left on disk, and `first_op` is as for HeartbeatSender.
  HeartbeatJob(const Parts& parts, const CutMarks& stored, OpId first_op);

  void Tick(const Turn& turn) override;
  std::optional<Instant> next_deadline() const override { return sender_.next_round_at(); }
  // As WatermarkTracker::Admits. Only such a heartbeat may be passed to OnHeartbeat.
  bool Admits(const Turn& turn, uint64_t epoch, const peer::Heartbeat& heartbeat) {
    return tracker_.Admits(turn, epoch, heartbeat.cuts);
  }
  void OnHeartbeat(const Turn& turn, NodeId from, uint64_t fence, OpId op, const peer::Heartbeat& heartbeat);
  void OnReplicasChanged(const Turn& turn) override;
  void OnPeerUp(const Turn& turn, NodeId node) override { sender_.OnPeerUp(turn, node); }
  void OnPeerLost(const Turn&, NodeId node) override;
  void OnRefillComplete(const Turn& turn);
  void OnWatermarksCommitted(const CutMarks& marks, bool ok);
  void OnDiskChanged() { sender_.RequestRound(); }
  void OnBatchEnded() {
    if (self_check_.OnBatchEnded()) sender_.RequestRound();
  }
  // The notices for `node` have changed.
  void Notify(const Turn& turn, NodeId node) { sender_.SendTo(turn, node); }

  // As in WatermarkTracker.
  bool LearnWriteBound(const Turn& turn) { return tracker_.LearnWriteBound(turn); }
  bool excuse_is_durable() const { return tracker_.excuse_is_durable(); }
  // As of the last round.
  const std::vector<GcBlocker>& blockers() const { return blockers_; }
  bool cut_is_suspended() const { return cut_is_suspended_; }

 private:
  CutFacts GatherFacts(const Turn& turn) const;
  uint64_t drift_ms() const { return parts_.clock.agreed().drift_ms; }

  const Parts parts_;
  WatermarkTracker tracker_;
  StableCut stable_cut_;
  std::vector<GcBlocker> blockers_;
  bool cut_is_suspended_ = true;
  SelfCheck self_check_;
  HeartbeatSender sender_;
  bool was_incomplete_ = false;
};

}  // namespace gyre
