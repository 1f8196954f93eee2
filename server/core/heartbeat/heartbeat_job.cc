// The rounds, and the heartbeats that arrive.
#include "server/core/heartbeat/heartbeat_job.h"

#include <utility>

#include "server/core/layout/neighbours.h"

namespace gyre {

void HeartbeatJob::Tick(const Turn& turn) {
  const bool incomplete = !replica_.state().all_complete();
  const bool has_completed = std::exchange(was_incomplete_, incomplete) && !incomplete;
  if (turn.now.steady < sender_.next_round_at() && !has_completed) return;
  if (turn.view() == nullptr) return sender_.SkipRound(turn);
  stable_cut_.Advance(turn, sender_.IsDue(turn), sender_.IsDueSoon(turn));
  sender_.FinishRound(turn, stable_cut_.report());
  stable_cut_.NoteBlockers(turn, sender_.broadcast_ms());
  clock_.Check(turn);
}

void HeartbeatJob::OnHeartbeat(const Turn& turn, NodeId from, uint64_t fence, OpId op,
                               const peer::Heartbeat& heartbeat) {
  if (!stable_cut_.IsNew(from, op)) return;
  const bool is_large = IsLarge(turn.view()->layout);
  // A joining node forgets the earlier reports, and neither writes nor votes until it has a new one.
  const bool has_joined =
      stable_cut_.Receive(from, fence, op, heartbeat) && is_large && turn.layouts.Joins(from);
  replica_.clock().NoteCounter(heartbeat.clock.ahead);
  const bool needs_echo = clock_.OnSample(turn.now, from, heartbeat.clock);
  if ((needs_echo || has_joined) && turn.Up(from)) sender_.SendTo(turn, from);
  // To look at all members for each message would cost the square of their number. The next round does that.
  if (is_large && clock_.agreed().checked()) return stable_cut_.Learn(turn, &heartbeat.cuts);
  clock_.Agree(turn);
  stable_cut_.Learn(turn, nullptr);
  sender_.RequestRoundSoon(turn);
}

void HeartbeatJob::OnReplicasChanged(const Turn& turn) {
  clock_.Agree(turn);
  stable_cut_.LayoutsChanged(turn);
  if (turn.layouts.moving()) sender_.RequestBroadcast();  // A joining node waits for it.
}

void HeartbeatJob::OnPeerLost(NodeId node) {
  stable_cut_.PeerLost(node);
  clock_.OnPeerLost(node);
}

void HeartbeatJob::OnRefillComplete(const Turn& turn) {
  stable_cut_.Filled(turn);
  sender_.RequestRound();
}

void HeartbeatJob::OnWatermarksCommitted(const CutMarks& marks, bool ok) {
  stable_cut_.Committed(marks, ok);
  sender_.RequestRound();
}

}  // namespace gyre
