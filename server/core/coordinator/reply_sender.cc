// Sends the results of calls.
#include "server/core/coordinator/reply_sender.h"

#include <cassert>
#include <utility>

#include "server/core/coordinator/call_errors.h"

namespace gyre {
namespace {

void LogSlowCall(const Turn& turn, const Origin& origin, absl::StatusCode code, const CallOp* op) {
  SlowCall slow = {.operation = origin.operation, .took = turn.now.steady - origin.arrived, .code = code};
  if (origin.forwarded_by) slow.forwarded = {origin.forwarded_by, origin.forwarded_op};
  if (origin.op != 0) slow.request = {turn.self, origin.op};
  if (op != nullptr) op->Describe(slow);
  if (const KeyspaceSpec* const keyspace = op != nullptr ? turn.view()->Keyspace(origin.keyspace) : nullptr) {
    if (origin.operation != Operation::kScan || !keyspace->partition.PartitionOf(slow.key).empty())
      slow.token = keyspace->partition.TokenOf(slow.key);
  }
  turn.out.slow.push_back(std::move(slow));
}

// After a failover, an error describes only the second attempt of a write. A register's refusal is final for
// all attempts, unless it merely rejects the stamp.
bool LeavesFirstAttemptOpen(const Origin& origin, const CallResult& result) {
  if (!origin.failed_over || origin.operation == Operation::kGet) return false;
  if (result.status.ok() || absl::IsUnknown(result.status)) return false;
  return !result.refusal || absl::IsUnavailable(result.status);
}

}  // namespace

void ReplySender::Send(const Turn& turn, const Origin& origin, CallResult&& result, const CallOp* op) {
  if (origin.settles_for != 0)
    return settled_.push_back({origin.settles_for, origin.place, std::move(result)});
  if (LeavesFirstAttemptOpen(origin, result)) {
    result = {.status = OutcomeUnknown("the first attempt was not confirmed, and a second attempt failed (" +
                                       std::string(result.status.message()) + ")")};
  }
  result.layout_epoch = turn.view() ? turn.view()->layout.epoch : 0;
  if (limits_.slow > Duration() && origin.arrived > Instant() &&
      turn.now.steady - origin.arrived >= limits_.slow) {
    LogSlowCall(turn, origin, result.status.code(), op);
    if (!origin.forwarded_by) result.slow = {turn.self, origin.op};
  }
  if (origin.forwarded_by) {
    turn.Send(origin.forwarded_by, origin.forwarded_op, peer::ForwardReply{std::move(result)});
  } else {
    turn.out.replies.push_back(
        {origin.ticket, std::move(result), origin.operation, origin.quorum, origin.arrived, origin.keyspace});
  }
}

void ReplySender::Fail(const Turn& turn, const Origin& origin, absl::Status status, const CallOp* op) {
  assert(!status.ok());
  if (origin.forwarded_by && absl::IsInvalidArgument(status)) ++forwards_refused_;
  Send(turn, origin, {.status = std::move(status)}, op);
}

}  // namespace gyre
