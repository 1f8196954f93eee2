// The rounds, and the heartbeats that arrive.
#include "server/core/heartbeat/heartbeat_job.h"

#include <utility>

#include "server/core/layout/neighbours.h"

namespace gyre {

HeartbeatJob::HeartbeatJob(const Parts& parts, const CutMarks& stored, OpId first_op)
    : parts_(parts),
      tracker_(stored, drift_ms(), parts.replica.state(), parts.replica.watermarks()),
      stable_cut_(tracker_, parts.replica.watermarks(), drift_ms(), parts.replica.clock().last_counter()),
      sender_({parts.clock, parts.restarts, parts.replica, parts.handoff, parts.coordinator}, first_op) {}

void HeartbeatJob::Tick(const Turn& turn) {
  const bool incomplete = !parts_.replica.state().all_complete();
  const bool has_completed = std::exchange(was_incomplete_, incomplete) && !incomplete;
  if (turn.now.steady < sender_.next_round_at() && !has_completed) return;
  if (turn.view() == nullptr) return sender_.SkipRound(turn);
  stable_cut_.Advance(turn, GatherFacts(turn));
  parts_.exchange.Confirmed(stable_cut_.Lowest(turn, &peer::CutReport::confirmed));
  sender_.FinishRound(turn, stable_cut_.report(),
                      self_check_.Run(turn.now.steady, parts_.replica, parts_.clock.RoundTripInRegion(turn)));
  turn.conditions.Set(turn.self, sender_.condition());
  const MemberReports::Entry own = {.cuts = stable_cut_.report(), .wall_ms = sender_.broadcast_ms()};
  blockers_ = FindBlockers(turn, tracker_.reports(), own, drift_ms());
  cut_is_suspended_ = IsCutSuspended(turn, tracker_.reports(), own);
  parts_.clock.Check(turn);
}

CutFacts HeartbeatJob::GatherFacts(const Turn& turn) const {
  const Replica& replica = parts_.replica;
  return {.heartbeat_due = sender_.IsDue(turn),
          .heartbeat_due_soon = sender_.IsDueSoon(turn),
          .refilling = replica.refilling(),
          .has_incoming_ranges = replica.state().has_incoming_ranges(),
          .hands_over = turn.view()->layout.fence != 0 && !parts_.cleanup.done(),
          .disk_takes_writes = replica.disk().health().ok(),
          .hints_counted = parts_.handoff.counted(),
          .hints_all_known = parts_.handoff.knows_all(),
          .holds_data_hints = !replica.holds_no_data_hints(),
          .ops = {parts_.coordinator.OldestOp(), parts_.coordinator.next_op()},
          .exchanged = parts_.exchange.exchanged(),
          .clock_step_ms = parts_.clock.filter().step_ms()};
}

void HeartbeatJob::OnHeartbeat(const Turn& turn, NodeId from, uint64_t fence, OpId op,
                               const peer::Heartbeat& heartbeat) {
  using Arrival = MemberReports::Arrival;
  const Arrival arrival = tracker_.OnHeartbeat(from, {op, fence, heartbeat.cuts, heartbeat.clock.wall_ms});
  if (arrival == Arrival::kOvertaken) return;
  if (turn.Up(from)) turn.conditions.Set(from, heartbeat.condition);
  const bool is_large = IsLarge(turn.view()->layout);
  // A joining node forgets the earlier reports, and neither writes nor votes until it has a new one.
  const bool has_joined = arrival == Arrival::kAcceptedWithNewFence && is_large && turn.layouts.Joins(from);
  parts_.replica.clock().NoteCounter(heartbeat.clock.ahead);
  const bool needs_echo = parts_.clock.OnSample(turn.now, from, heartbeat.clock);
  if ((needs_echo || has_joined) && turn.Up(from)) sender_.SendTo(turn, from);
  // To look at all members for each message would cost the square of their number. The next round does that.
  if (is_large && parts_.clock.agreed().checked()) {
    tracker_.UpdateFrom(turn, heartbeat.cuts);
  } else {
    parts_.clock.Agree(turn);
    tracker_.UpdateFromAll(turn, stable_cut_.report());
    sender_.RequestRoundSoon(turn);
  }
  parts_.replica.state().OnHeartbeatAccepted(turn);
}

void HeartbeatJob::OnReplicasChanged(const Turn& turn) {
  parts_.clock.Agree(turn);
  tracker_.OnReplicasChanged(turn);
  if (turn.layouts.moving()) sender_.RequestBroadcast();  // A joining node waits for it.
}

void HeartbeatJob::OnPeerLost(const Turn&, NodeId node) {
  tracker_.OnPeerLost(node);
  parts_.clock.OnPeerLost(node);
  sender_.OnPeerLost(node);
}

void HeartbeatJob::OnRefillComplete(const Turn& turn) {
  tracker_.OnRefillComplete(turn);
  sender_.RequestRound();
}

void HeartbeatJob::OnWatermarksCommitted(const CutMarks& marks, bool ok) {
  tracker_.disk().OnCommitted(marks, ok);
  sender_.RequestRound();
}

}  // namespace gyre
