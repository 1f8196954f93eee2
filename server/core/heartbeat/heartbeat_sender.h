// Decides when this node sends heartbeats, and assembles them.
//
// Every member sends heartbeats to all others, so their number grows with the square of the cluster's size.
// A small cluster sends one every second, and at once when its stable cut advances, so that tombstones are
// collected soon. A large cluster (layout/neighbours.h) sends only every 4.5 seconds. Both announce at once
// that the state of the disk has changed.
//
// The node works in *rounds*, at least once a second. A round computes a new CutReport (heartbeat_job.h), and
// FinishRound broadcasts it if a heartbeat is due. Between rounds, SendTo repeats the last broadcast report
// to a single peer, with a fresh clock sample, and the current notices about a shutdown or hints
// (peer::Notices).
#pragma once

#include <absl/container/flat_hash_map.h>
#include <algorithm>

#include "server/core/coordinator/coordinator.h"
#include "server/core/coordinator/restarts.h"
#include "server/core/heartbeat/cluster_clock.h"
#include "server/core/repair/handoff.h"
#include "server/core/replica/replica.h"

namespace gyre {

// Invariant: the ids of the heartbeats to a peer rise, also across restarts. The receiver relies on that to
// drop a heartbeat that was overtaken. Not thread-safe.
class HeartbeatSender {
 public:
  // The sources of clock samples and notices. They must outlive the sender.
  struct Sources {
    const ClusterClock& clock;
    const Restarts& restarts;
    const Replica& replica;
    const Handoff& handoff;
    const Coordinator& coordinator;
  };
  // `first_op` is above every id of this node's earlier runs.
  HeartbeatSender(const Sources& sources, OpId first_op) : sources_(sources), next_op_(first_op) {}

  // The longest time between two broadcasts.
  static Duration IntervalIn(const Layout& layout);
  Instant next_round_at() const { return next_round_at_; }
  // Whether this round will end with a broadcast, whatever its report says.
  bool IsDue(const Turn& turn) const { return turn.now.steady >= broadcast_at_; }
  // As IsDue, but in a large cluster also true one round earlier. What is written to disk in such a round is
  // durable in time for the broadcast.
  bool IsDueSoon(const Turn& turn) const;

  void FinishRound(const Turn& turn, const peer::CutReport& report, const peer::Condition& condition);
  // Ends a round of a node that has no layout yet.
  void SkipRound(const Turn& turn) { next_round_at_ = turn.now.steady + kRoundEvery; }
  void RequestRound() { next_round_at_ = {}; }
  // The short delay lets one round serve the heartbeats of several peers.
  void RequestRoundSoon(const Turn& turn) {
    next_round_at_ = std::min(next_round_at_, turn.now.steady + kSoon);
  }
  void RequestBroadcast() { next_round_at_ = broadcast_at_ = {}; }
  // Before the first broadcast, this requests one instead.
  void SendTo(const Turn& turn, NodeId node);
  void OnPeerUp(const Turn& turn, NodeId node) {
    catching_up_[node] = sources_.coordinator.next_op();
    SendTo(turn, node);
  }
  void OnPeerLost(NodeId node) { catching_up_.erase(node); }

  // This node's wall clock at the last broadcast, or 0.
  uint64_t broadcast_ms() const { return broadcast_ms_; }
  // As last broadcast.
  const peer::Condition& condition() const { return condition_; }

 private:
  static constexpr Duration kRoundEvery = Seconds(1);
  static constexpr Duration kLargeEvery = Millis(4500);  // PeerClocks forgets a clock after two of these.
  static constexpr Duration kSoon = Millis(50);

  bool IsUrgent(const Turn& turn, const peer::CutReport& report) const;
  bool IsUrgent(const Turn& turn, const peer::Condition& condition) const;
  void Broadcast(const Turn& turn);
  void UpdateCatchingUp(const Turn& turn, NodeId node, OpId oldest_op);
  bool OwesHintsFromOutage(NodeId node) const;
  peer::Heartbeat HeartbeatFor(const Turn& turn, NodeId node) const;

  const Sources sources_;
  OpId next_op_;
  Instant next_round_at_;
  Instant broadcast_at_;
  uint64_t broadcast_ms_ = 0;
  // As last broadcast.
  peer::CutReport report_;
  peer::Condition condition_;
  // The peers that were down or unable to store, until they have received all hints from that time. Each has
  // the id of the first operation after its outage, because earlier ones store their markers when they end.
  absl::flat_hash_map<NodeId, OpId> catching_up_;
};

}  // namespace gyre
