// The schedule and the contents of heartbeats.
#include "server/core/heartbeat/heartbeat_sender.h"

#include "server/core/layout/active_members.h"
#include "server/core/layout/neighbours.h"

namespace gyre {

Duration HeartbeatSender::IntervalIn(const Layout& layout) {
  return IsLarge(layout) ? kLargeEvery : kRoundEvery;
}

bool HeartbeatSender::IsDueSoon(const Turn& turn) const {
  const Duration lead = IsLarge(turn.view()->layout) ? kRoundEvery : Duration();
  return turn.now.steady + lead >= broadcast_at_;
}

void HeartbeatSender::FinishRound(const Turn& turn, const peer::CutReport& report,
                                  const peer::Condition& condition) {
  if (IsDue(turn) || IsUrgent(turn, report) || IsUrgent(turn, condition)) {
    report_ = report;
    condition_ = condition;
    Broadcast(turn);
  }
  next_round_at_ = std::min(broadcast_at_, turn.now.steady + kRoundEvery);
}

bool HeartbeatSender::IsUrgent(const Turn& turn, const peer::CutReport& report) const {
  if (report.incomplete != report_.incomplete) return true;
  if (IsLarge(turn.view()->layout)) return false;
  return report.confirmed != report_.confirmed || report.exchanged != report_.exchanged ||
         report.cut != report_.cut || report.gc_watermark != report_.gc_watermark;
}

bool HeartbeatSender::IsUrgent(const Turn& turn, const peer::Condition& condition) const {
  if (condition.disk != condition_.disk) return true;
  const auto is_long = [](Duration round_trip) { return round_trip >= Conditions::kSlowFrom; };
  return is_long(condition.round_trip) != is_long(condition_.round_trip) && !IsLarge(turn.view()->layout);
}

void HeartbeatSender::Broadcast(const Turn& turn) {
  broadcast_ms_ = turn.now.wall_ms;
  broadcast_at_ = turn.now.steady + IntervalIn(turn.view()->layout);
  const OpId oldest_op = sources_.coordinator.OldestOp();
  for (const NodeId node : ActiveMembers(turn.layouts)) {
    if (node == turn.self || !turn.Up(node)) continue;
    UpdateCatchingUp(turn, node, oldest_op);
    turn.Send(node, next_op_, HeartbeatFor(turn, node));
  }
  ++next_op_;
}

void HeartbeatSender::UpdateCatchingUp(const Turn& turn, NodeId node, OpId oldest_op) {
  if (!turn.conditions.CanStore(node, /*is_delete=*/false)) {
    catching_up_[node] = sources_.coordinator.next_op();
    return;
  }
  const auto peer = catching_up_.find(node);
  if (peer == catching_up_.end() || oldest_op < peer->second) return;
  const HintAccounting& hints = sources_.replica.hints();
  if (sources_.handoff.counted() && !hints.is_committing() && !hints.by_node().contains(node))
    catching_up_.erase(peer);
}

// A peer that is told of hints makes additional reads. Once it has caught up, a marker only means that it was
// late for a write. That is usual under overload, which those reads would prolong.
bool HeartbeatSender::OwesHintsFromOutage(NodeId node) const {
  const std::map<NodeId, HintCount>& hints = sources_.replica.hints().by_node();
  if (!sources_.handoff.counted()) return !hints.empty();  // More may follow for any node.
  const auto owed = hints.find(node);
  return owed != hints.end() && (owed->second.data > 0 || catching_up_.contains(node));
}

void HeartbeatSender::SendTo(const Turn& turn, NodeId node) {
  if (broadcast_ms_ == 0) return RequestBroadcast();
  turn.Send(node, next_op_++, HeartbeatFor(turn, node));
}

peer::Heartbeat HeartbeatSender::HeartbeatFor(const Turn& turn, NodeId node) const {
  peer::Heartbeat heartbeat = {report_,
                               sources_.clock.SampleFor(turn, node, sources_.replica.clock().newest())};
  heartbeat.condition = condition_;
  sources_.restarts.Stamp(node, heartbeat.notices);
  heartbeat.notices.owes_hints = OwesHintsFromOutage(node);
  return heartbeat;
}

}  // namespace gyre
