// Combines this node's clock with the samples of its peers.
#include "server/core/heartbeat/cluster_clock.h"

#include "server/core/layout/active_members.h"

namespace gyre {

void ClusterClock::Agree(const Turn& turn) {
  const std::vector<NodeId> members = ActiveMembers(turn.layouts);
  if (peers_.ConfirmStep(turn.now, filter_.step_ms(), members, agreed_)) filter_.Follow();
  peers_.Agree(filter_.Filtered(turn.now), turn.self, members, agreed_);
}

void ClusterClock::Check(const Turn& turn) {
  offset_ms_ = peers_.OffsetMs(turn.now, ActiveMembers(turn.layouts)) + filter_.step_ms();
  Agree(turn);
}

Duration ClusterClock::RoundTripInRegion(const Turn& turn) const {
  std::vector<NodeId> members = ActiveMembers(turn.layouts);
  std::erase_if(members, [&](NodeId node) { return turn.IsFar(node); });
  return peers_.MedianRoundTrip(turn.now, members);
}

peer::ClockSample ClusterClock::SampleFor(const Turn& turn, NodeId node, Timestamp newest) const {
  peer::ClockSample sample;
  peers_.Stamp(turn.now, node, sample);
  if (!turn.view()->layout.regions.empty()) PeerClocks::Lend(turn.now, agreed_, sample);
  if (newest > Timestamp::FromMillis(turn.time_ms + agreed_.drift_ms)) sample.ahead = newest;
  return sample;
}

}  // namespace gyre
