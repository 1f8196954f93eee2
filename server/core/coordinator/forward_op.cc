// Forwards a call, and relays its result.
#include "server/core/coordinator/forward_op.h"

#include <cassert>

#include "server/core/coordinator/call_errors.h"

namespace gyre {

void ForwardOp::Send(const Turn& turn, Call&& call, Micros deadline) const {
  assert(!origin().forwarded_by);
  assert(to_ != turn.self);
  // The other node gets a shorter timeout, so that its more specific error arrives before this node gives up.
  const Micros left = deadline - turn.now.steady;
  turn.Send(to_, id(), peer::Forward{std::move(call), Micros{left.value - left.value / 10}});
}

void ForwardOp::OnForwardReply(const Turn& turn, NodeId from, CallResult&& result) {
  if (from != to_) return;
  const bool malformed = result.status.ok() && is_get() != std::holds_alternative<GetResult>(result.result);
  if (malformed) return FailUnanswered(turn);
  Reply(turn, std::move(result));
  End();
}

void ForwardOp::OnPeerLost(const Turn& turn, NodeId node) {
  if (node == to_) FailUnanswered(turn);
}

void ForwardOp::FailUnanswered(const Turn& turn) {
  const std::string why = "node " + ToString(to_) + ", which coordinates this key, did not answer";
  Fail(turn, is_get() ? absl::UnavailableError(why) : OutcomeUnknown(why));
}

void ForwardOp::Describe(SlowCall& slow) const {
  slow.keyspace = keyspace_;
  slow.key = key_;
  slow.forwarded_to = to_;
}

}  // namespace gyre
