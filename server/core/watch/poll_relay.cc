// Each relayed poll ends by its answer, its client, its link or its deadline.
#include "server/core/watch/poll_relay.h"

#include <algorithm>

#include "storage/format/failure_reason.h"

namespace gyre {
namespace {

absl::Status RelayFailure(NodeId node, const std::string& what) {
  return WithFailureReason(absl::UnavailableError("node " + ToString(node) + what),
                           FailureReason::kRelayFailed);
}

absl::Status NoLinkForPoll(const Turn& turn, NodeId node) {
  return RelayFailure(turn.self, " has no link with node " + ToString(node));
}

}  // namespace

void PollRelay::Begin(const Turn& turn, Ticket ticket, ChangesCall call, Instant deadline) {
  const NodeId node = call.node;
  if (!turn.Up(node)) return turn.out.replies.push_back({ticket, {.status = NoLinkForPoll(turn, node)}});
  const Duration wait = Millis(std::min(call.wait_ms, ChangesCall::kWaitMsMax));
  const Duration left = std::clamp(deadline - turn.now.steady, Duration(), wait + kAnswerTime);
  const OpId op = ids_.Next();
  const Poll& poll = polls_[op] = {ticket, node, turn.now.steady + left};
  by_ticket_[ticket] = op;
  by_deadline_.emplace(poll.deadline, op);
  // A tenth of the time is left for the answer's way back.
  turn.Send(node, op, peer::Forward{std::move(call), left - left / 10});
}

void PollRelay::OnForwardReply(const Turn& turn, NodeId from, OpId op, CallResult& result) {
  const auto poll = polls_.find(op);
  if (poll == polls_.end() || poll->second.node != from) return;
  if (result.status.ok() && !std::holds_alternative<ChangesResult>(result.result)) return;
  result.layout_epoch = turn.layouts.mark().epoch;  // The client can fetch only this node's topology.
  End(turn, op, std::move(result));
}

void PollRelay::Cancel(const Turn& turn, Ticket ticket, const absl::Status& why) {
  if (const auto op = by_ticket_.find(ticket); op != by_ticket_.end()) Abandon(turn, op->second, why);
}

void PollRelay::CancelAll(const Turn& turn, const absl::Status& why) {
  while (!polls_.empty()) Abandon(turn, polls_.begin()->first, why);
}

void PollRelay::PeerLost(const Turn& turn, NodeId node) {
  for (auto next = polls_.begin(); next != polls_.end();) {
    const auto [op, poll] = *next++;
    if (poll.node == node) Abandon(turn, op, NoLinkForPoll(turn, node));
  }
}

void PollRelay::Tick(const Turn& turn) {
  while (!by_deadline_.empty() && by_deadline_.begin()->first <= turn.now.steady) {
    const OpId op = by_deadline_.begin()->second;
    Abandon(turn, op,
            RelayFailure(polls_.at(op).node, " did not answer node " + ToString(turn.self) + " in time"));
  }
}

std::optional<Instant> PollRelay::next_deadline() const {
  return by_deadline_.empty() ? std::nullopt : std::optional(by_deadline_.begin()->first);
}

void PollRelay::Abandon(const Turn& turn, OpId op, const absl::Status& why) {
  if (const NodeId node = polls_.at(op).node; turn.Up(node)) turn.Send(node, op, peer::CancelPoll{});
  End(turn, op, {.status = why});
}

void PollRelay::End(const Turn& turn, OpId op, CallResult result) {
  const Poll poll = polls_.extract(op).mapped();
  by_ticket_.erase(poll.ticket);
  by_deadline_.erase({poll.deadline, op});
  turn.out.replies.push_back({poll.ticket, std::move(result)});
}

}  // namespace gyre
