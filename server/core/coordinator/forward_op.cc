// Forwards a call, and relays its result.
#include "server/core/coordinator/forward_op.h"

#include <algorithm>
#include <cassert>
#include <utility>

#include "server/core/coordinator/acks.h"
#include "server/core/coordinator/call_errors.h"
#include "server/core/coordinator/register_op.h"
#include "storage/format/failure_reason.h"

namespace gyre {
namespace {

// From when an ordinary write may be retried elsewhere, in the cluster's time. Only a client that sets limits
// is known to do so.
template <typename KeyCall>
uint64_t WhenClientRetries(const KeyCall& call, ConflictRule rule) {
  if constexpr (!std::is_same_v<KeyCall, GetCall>) {
    constexpr uint64_t kRetryLeadMs = 250;  // The SDK may retry a plain write this long before its limit.
    if (call.timestamp_limit_ms == 0 || call.write_id.empty() || call.retry) return UINT64_MAX;
    if (rule == ConflictRule::kSiblings && call.context) return 0;
    return call.timestamp_limit_ms - std::min(call.timestamp_limit_ms, kRetryLeadMs);
  }
  return UINT64_MAX;
}

// Lets the first attempt of a linearizable write fail over although its client has not prepared for that.
// Returns false if the call needs no stamp.
template <typename KeyCall>
bool AddStamp(KeyCall& call, const WriteId& id, uint64_t now_ms) {
  if constexpr (!std::is_same_v<KeyCall, GetCall>) {
    if (call.retry) return false;
    if (call.write_id.empty()) call.write_id = id;
    if (call.stamp_ms != 0) return false;
    call.stamp_ms = now_ms;
    return true;
  }
  return false;
}

bool RefusesStamp(const CallResult& result) {
  return result.refusal && absl::IsUnavailable(result.status) &&
         FailureReasonOf(result.status) != FailureReason::kTooLate;
}

// The error of a call that has asked its replicas counts their answers.
bool WasNotStarted(const CallResult& result) {
  return absl::IsUnavailable(result.status) && !result.refusal && !AcksOf(result.status);
}

}  // namespace

// Without an id and a stamp, the register could not tell whether the first attempt was applied.
std::optional<ForwardOp::KeyCall> ForwardOp::RegisterRetryOf(KeyCall call) {
  const auto make_retry = [](auto& each) {
    if constexpr (requires { each.retry; }) {
      each.retry = true;
      return !each.write_id.empty() && each.stamp_ms != 0;
    }
    return true;
  };
  return std::visit(make_retry, call) ? std::optional(std::move(call)) : std::nullopt;
}

void ForwardOp::Begin(const Turn& turn, OpEnv& env, const Origin& origin, NodeId to, KeyCall&& call,
                      Instant deadline) {
  assert(!origin.forwarded_by);
  assert(to != turn.self);
  env.ops.Add<ForwardOp>(env.ops.NewId(), deadline, env, origin, to, deadline)
      .Send(turn, std::move(call), /*may_stamp=*/true);
}

void ForwardOp::Send(const Turn& turn, KeyCall&& call, bool may_stamp) {
  const Duration left = deadline_ - turn.now.steady;
  const auto* const put = std::get_if<PutCall>(&call);
  value_bytes_ = put == nullptr ? 0 : put->value.size();
  patience_ = SilentPeers::Patience(left);
  CheckLater(turn);
  const KeyspaceSpec& keyspace = *turn.view()->Keyspace(origin().keyspace);
  is_linearizable_ = keyspace.linearizable();
  // The other node gets a shorter timeout, so that its more specific error arrives before this node gives up.
  const Duration timeout = left - left / 10;
  std::visit(
      [&](auto& each) {
        keyspace_ = each.keyspace;
        key_ = each.key;
        if (is_linearizable_) {
          if (may_stamp) has_own_stamp_ = AddStamp(each, {turn.self.value, id()}, env().proposer.NowMs(turn));
          retry_ = RegisterRetryOf(each);
        } else {
          client_retries_ms_ = WhenClientRetries(each, keyspace.conflict);
        }
        turn.Send(to_, id(), peer::Forward{std::move(each), timeout});
      },
      call);
}

void ForwardOp::CheckLater(const Turn& turn) {
  check_at_ = turn.now.steady + patience_;
  SetAlarm(check_at_);
}

void ForwardOp::OnForwardReply(const Turn& turn, NodeId from, CallResult&& result) {
  if (from != to_) return;
  const bool malformed = result.status.ok() && is_get() != std::holds_alternative<GetResult>(result.result);
  if (malformed) return FailUnanswered(turn);
  if (has_own_stamp_ && RefusesStamp(result)) return SendWithoutStamp(turn);
  if (retry_ && !origin().refused_by && WasNotStarted(result) && turn.now.steady < deadline_) {
    Origin again = origin();
    again.refused_by = to_;
    if (const KeyspaceSpec* const keyspace = turn.view()->Keyspace(again.keyspace))
      return BeginAgain(turn, again, *keyspace);
  }
  result.forwarded = is_linearizable_;
  Reply(turn, std::move(result));
  End();
}

// The two clocks disagree, or another client has stamped the key ahead. A write without a stamp still passes.
// The new operation has another id, so that a duplicate of the refusal is ignored.
void ForwardOp::SendWithoutStamp(const Turn& turn) {
  if (turn.view()->Keyspace(origin().keyspace) == nullptr || turn.now.steady >= deadline_)
    return Fail(turn, WriteNotBegun(/*need=*/1));
  std::visit(
      [](auto& each) {
        if constexpr (requires { each.retry; }) {
          each.retry = false;
          each.stamp_ms = 0;
        }
      },
      *retry_);
  EndWithoutReply();
  env()
      .ops.Add<ForwardOp>(env().ops.NewId(), deadline_, env(), origin(), to_, deadline_)
      .Send(turn, *std::move(retry_), /*may_stamp=*/false);
}

void ForwardOp::OnAlarm(const Turn& turn) {
  if (turn.now.steady >= deadline_) return FailUnanswered(turn);
  // If the alarm is this late, this node has been paused itself, and has yet to read its messages.
  const bool was_paused = turn.now.steady - check_at_ > patience_;
  if (!was_paused) env().silent_peers.NoteLateReply(turn, to_, patience_, value_bytes_);
  if (!env().silent_peers.IsSilent(turn, to_) || !TryFailOver(turn)) CheckLater(turn);
}

void ForwardOp::OnPeerLost(const Turn& turn, NodeId node) {
  if (node == to_ && !TryFailOver(turn)) FailUnanswered(turn);
}

bool ForwardOp::TryFailOver(const Turn& turn) {
  // It leaves a silent node only once, or a node with slow links would never await an answer.
  if (origin().failed_over && !origin().has_yielded) return false;
  const KeyspaceSpec* const keyspace = turn.view()->Keyspace(origin().keyspace);
  if ((!retry_ && turn.time_ms <= client_retries_ms_) || keyspace == nullptr) return false;
  const ReplicaSet replicas = ReplicaSet::Of(*turn.view(), *keyspace, keyspace->partition.TokenOf(key_));
  const auto responsive = std::ranges::count_if(
      replicas.ids(), [&](NodeId node) { return turn.Up(node) && !env().silent_peers.IsSilent(turn, node); });
  if (responsive < Majority(replicas.size())) return false;  // No other coordinator would succeed either.
  if (!retry_) {
    FailUnanswered(turn);
    return true;
  }
  Origin again = origin();
  again.failed_over = true;
  again.has_yielded = false;
  BeginAgain(turn, again, *keyspace);
  return true;
}

void ForwardOp::BeginAgain(const Turn& turn, const Origin& again, const KeyspaceSpec& keyspace) {
  EndWithoutReply();
  std::visit([&](auto& call) { RegisterOp::Begin(turn, env(), again, keyspace, std::move(call), deadline_); },
             *retry_);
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
