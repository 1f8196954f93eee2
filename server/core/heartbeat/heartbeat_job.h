// Connects heartbeats with the two agreements that they carry: on the time, and on the stable cut.
//
// Each round (heartbeat_sender.h) advances the stable cut, sends a heartbeat if one is due, and checks this
// node's clock. Each heartbeat that arrives updates both agreements.
#pragma once

#include "server/core/heartbeat/cluster_clock.h"
#include "server/core/heartbeat/heartbeat_sender.h"
#include "server/core/repair/stable_cut.h"

namespace gyre {

// Not thread-safe.
class HeartbeatJob {
 public:
  // The references must outlive the job.
  HeartbeatJob(Replica& replica, ClusterClock& clock, StableCut& stable_cut, const HeartbeatSender& sender)
      : replica_(replica), clock_(clock), stable_cut_(stable_cut), sender_(sender) {}

  void Tick(const Turn& turn);
  Micros next_deadline() const { return sender_.next_round_at(); }
  void OnHeartbeat(const Turn& turn, NodeId from, uint64_t fence, OpId op, const peer::Heartbeat& heartbeat);
  void OnReplicasChanged(const Turn& turn);
  void OnPeerUp(const Turn& turn, NodeId node) { sender_.SendTo(turn, node); }
  void OnPeerLost(NodeId node);
  void OnRefillComplete(const Turn& turn);
  void OnWatermarksCommitted(const CutMarks& marks, bool ok);
  // The notices for `node` have changed.
  void Notify(const Turn& turn, NodeId node) { sender_.SendTo(turn, node); }

 private:
  Replica& replica_;
  ClusterClock& clock_;
  StableCut& stable_cut_;
  HeartbeatSender sender_;
  bool was_incomplete_ = false;
};

}  // namespace gyre
