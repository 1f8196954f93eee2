// Calls in linearizable keyspaces: from the call to the proposer's command, and from its end to the reply.
#include "server/core/coordinator/register_op.h"

#include <algorithm>
#include <utility>

#include "server/core/coordinator/acks.h"
#include "server/core/coordinator/call_checks.h"
#include "server/core/coordinator/call_errors.h"
#include "server/core/coordinator/forward_op.h"
#include "storage/format/context_codec.h"
#include "storage/format/failure_reason.h"
#include "storage/format/row_key.h"

namespace gyre {
namespace {

constexpr uint64_t kVersionAheadMsMax = 60'000;  // the reach of all its replicas follows it

std::string ContextOfVersion(uint64_t version, uint32_t keyspace, const std::string& key) {
  CausalContext context;
  if (version != 0) context.seen.Add({kRegisterActor, Timestamp(version)});
  return EncodeContext(context, keyspace, key);
}

// The version that the key must have, 0 for none.
template <typename Write>
absl::StatusOr<std::optional<uint64_t>> ConditionOf(const Write& call, const KeyspaceSpec& keyspace) {
  if (!call.context) return call.if_version;
  if (call.if_version)
    return absl::InvalidArgumentError(
        "a context is a condition in a linearizable keyspace; give only one of context, if_absent and "
        "if_version");
  const absl::StatusOr<CausalContext> context = DecodeContext(*call.context, keyspace.id, call.key);
  if (!context.ok()) return context.status();
  return context->Max().bits();  // ContextOfVersion has put the version there.
}

struct Setting {
  const KeyspaceSpec& keyspace;
  const NodeLimits& limits;
  uint64_t now_ms = 0;
};

// The write's ballot is then above the floor, and so is that of every later write of the key. An abandoned
// attempt whose limit is the floor can therefore get no ballot.
uint64_t VersionOfFloor(uint64_t floor_ms, const Setting& in) {
  if (floor_ms == 0) return 0;
  return FirstVersionOf(Timestamp::FromMillis(std::min(floor_ms, in.now_ms + in.limits.drift_ms) + 1));
}

absl::StatusOr<RegisterCommand> CommandOf(const GetCall& get, const Setting& in) {
  if (absl::Status status = CheckKey(get.key); !status.ok()) return status;
  if (absl::Status status = CheckMajority(in.keyspace, get.r); !status.ok()) return status;
  return RegisterCommand{.kind = RegisterCommand::Kind::kGet};
}

absl::StatusOr<RegisterCommand> CommandOf(const DeleteCall& del, const Setting& in) {
  if (absl::Status status = CheckWrite(del); !status.ok()) return status;
  if (absl::Status status = CheckMajority(in.keyspace, del.w); !status.ok()) return status;
  const absl::StatusOr<std::optional<uint64_t>> condition = ConditionOf(del, in.keyspace);
  if (!condition.ok()) return condition.status();
  return RegisterCommand{.kind = RegisterCommand::Kind::kDelete,
                         .if_version = *condition,
                         .not_after_ms = del.not_after_ms,
                         .timestamp_limit_ms = del.timestamp_limit_ms,
                         .version_above = VersionOfFloor(del.timestamp_floor_ms, in),
                         .id = del.write_id,
                         .stamp_ms = del.stamp_ms,
                         .retry = del.retry};
}

// Without the value, which stays with the call until it is known that this node coordinates.
absl::StatusOr<RegisterCommand> CommandOf(const PutCall& put, const Setting& in) {
  if (absl::Status status = CheckWrite(put, in.limits, in.now_ms); !status.ok()) return status;
  if (absl::Status status = CheckMajority(in.keyspace, put.w); !status.ok()) return status;
  if (absl::Status status = rules::CheckSumBounds(put.bounds.lowest, put.bounds.highest); !status.ok())
    return status;
  if (put.version_above > FirstVersionOf(Timestamp::FromMillis(in.now_ms + kVersionAheadMsMax))) {
    return absl::FailedPreconditionError(
        "version " + std::to_string(put.version_above) +
        " is more than a minute ahead of this cluster's clocks; correct them, or wait");
  }
  const absl::StatusOr<std::optional<uint64_t>> condition = ConditionOf(put, in.keyspace);
  if (!condition.ok()) return condition.status();
  const Expiry expiry = ExpiryOf(put, in.keyspace);
  return RegisterCommand{
      .kind = put.delta ? RegisterCommand::Kind::kAdd : RegisterCommand::Kind::kPut,
      .delta = put.delta.value_or(0),
      .bounds = put.bounds,
      .if_version = *condition,
      .not_after_ms = put.not_after_ms,
      .timestamp_limit_ms = put.timestamp_limit_ms,
      .version_above = std::max(put.version_above, VersionOfFloor(put.timestamp_floor_ms, in)),
      .expires_ms = expiry.at_ms,
      .ttl_ms = expiry.ttl_ms,
      .keeps_expiry = put.delta.has_value() || put.keep_expiry,
      .counts_as_delete = put.counts_as_delete,
      .id = put.write_id,
      .stamp_ms = put.stamp_ms,
      .retry = put.retry};
}

GetResult ResultOfGet(const Register& state, uint32_t keyspace, const std::string& key) {
  GetResult got = {.context = ContextOfVersion(state.version, keyspace, key)};
  if (state.version != 0)
    got.values.push_back({state.value, {kRegisterActor, Timestamp(state.version)}, state.expires_ms});
  return got;
}

absl::Status StatusOf(const WriteOutcome& outcome, Operation operation) {
  switch (outcome.kind) {
    case WriteOutcome::Kind::kDone:
      break;
    case WriteOutcome::Kind::kNotSo:
      if (operation == Operation::kAdd) {
        return absl::AbortedError("the sum would be out of its bounds: the counter is " +
                                  std::to_string(outcome.sum) + "; nothing was changed");
      }
      if (outcome.sum == kCameTooLate) {
        return WithFailureReason(
            absl::AbortedError("the cluster's time is past not_after_ms; nothing was changed"),
            FailureReason::kTooLate);
      }
      return absl::AbortedError(
          "the condition does not hold: the key " +
          (outcome.version == 0 ? "is absent" : "has version " + std::to_string(outcome.version)) +
          "; nothing was changed");
    case WriteOutcome::Kind::kNoNumber:
      return absl::FailedPreconditionError(
          "the value of the key is not a 64-bit decimal number, without spaces or a newline; nothing was "
          "changed. Put a number, or delete the key");
    case WriteOutcome::Kind::kOverflow:
      return absl::OutOfRangeError("the sum does not fit into a signed 64-bit number; nothing was changed");
    case WriteOutcome::Kind::kPartitionFull:
      return PartitionIsFull();
    case WriteOutcome::Kind::kForgotten:
      return OutcomeUnknown(
          "the replicas no longer know whether an earlier attempt of this write was applied");
    case WriteOutcome::Kind::kWrongStamp:
      return absl::UnavailableError(
          "stamp_ms is too far from the cluster's time; nothing was changed. If no other attempt was sent, "
          "try "
          "again with the stamp that comes with this error");
  }
  return absl::OkStatus();
}

}  // namespace

template <typename KeyCall>
void RegisterOp::Begin(const Turn& turn, OpEnv& env, const Origin& origin, const KeyspaceSpec& keyspace,
                       KeyCall call, Instant deadline) {
  absl::StatusOr<RegisterCommand> command = CommandOf(call, {keyspace, env.limits, env.proposer.NowMs(turn)});
  if (!command.ok()) return env.replies.Fail(turn, origin, command.status());

  // The replicas in the keyspace's home region come first.
  const Token token = keyspace.partition.TokenOf(call.key);
  const ReplicaSet replicas = ReplicaSet::Of(*turn.view(), keyspace, token);
  const int majority = Majority(replicas.size());
  const NodeId first = env.silent_peers.FirstResponsive(turn, replicas, origin.refused_by);
  if (!first) {
    return env.replies.Fail(
        turn, origin,
        WithAcks(absl::UnavailableError(DescribeMissing(turn, replicas, majority)), {0, majority}));
  }
  std::string row_key = MakeRowKey(keyspace.id, token.value, call.key);
  if (first != turn.self && !origin.forwarded_by) {
    command->yields = !origin.has_yielded && !origin.failed_over &&
                      env.proposer.MayTakeOn(turn, replicas, row_key, *command);
    if (!command->yields) return ForwardOp::Begin(turn, env, origin, first, std::move(call), deadline);
  }

  bool returns_value_found = false;
  if constexpr (!std::is_same_v<KeyCall, GetCall>) returns_value_found = call.tell_value_found;
  if constexpr (std::is_same_v<KeyCall, PutCall>) {
    command->value = std::move(call.value);
    command->may_create = call.beyond_partition_limit || !env.InFullPartition(row_key);
  }
  Request request = {std::move(call),     deadline,      std::move(row_key), majority,
                     returns_value_found, command->retry};
  RegisterOp& op = env.ops.Add<RegisterOp>(env.ops.NewId(), deadline, env, origin, std::move(request));
  // A command may take several rounds, and its id prevents it from being applied twice.
  if (command->id.empty()) command->id = {turn.self.value, op.id()};
  op.Start(turn, *std::move(command));
}
template void RegisterOp::Begin(const Turn&, OpEnv&, const Origin&, const KeyspaceSpec&, PutCall, Instant);
template void RegisterOp::Begin(const Turn&, OpEnv&, const Origin&, const KeyspaceSpec&, GetCall, Instant);
template void RegisterOp::Begin(const Turn&, OpEnv&, const Origin&, const KeyspaceSpec&, DeleteCall, Instant);

void RegisterOp::Start(const Turn& turn, RegisterCommand command) {
  if (command.kind != RegisterCommand::Kind::kGet &&
      RowBytes().value_or(SIZE_MAX) > command.value.size() + ReplaceGate::kFreeBytes) {
    if (ReplaceGate& gate = env().register_gate; !gate.is_open()) {
      at_gate_ = std::make_unique<RegisterCommand>(std::move(command));
      return request_.is_retry ? gate.EnqueueRetry(id()) : gate.Enqueue(id());
    }
    Reserve(turn);
  }
  env().proposer.Submit(turn, id(), request_.row_key, std::move(command));
}

void RegisterOp::PassGate(const Turn& turn) {
  Reserve(turn);
  env().proposer.Submit(turn, id(), request_.row_key, std::move(*std::exchange(at_gate_, nullptr)));
}

// The round does not wait for the row, because the other replicas are a majority without this node's disk.
void RegisterOp::Reserve(const Turn& turn) {
  const std::optional<size_t> bytes = RowBytes();
  reservation_.Take(bytes.value_or(ReplaceGate::kUnreadRowBytes), SIZE_MAX);
  if (!bytes) env().replica.rows().Park(request_.row_key, ResumeWrite{id()}, turn.out);
}

void RegisterOp::OnRowRead() {
  reservation_.Clear();
  reservation_.Take(RowBytes().value_or(0), SIZE_MAX);
}

std::optional<size_t> RegisterOp::RowBytes() const {
  const RowTable::Entry* const row = env().replica.rows().Find(request_.row_key);
  if (row == nullptr) return std::nullopt;
  return row->latest == nullptr ? 0 : row->latest->size();
}

const std::string& RegisterOp::key() const {
  return std::visit([](const auto& call) -> const std::string& { return call.key; }, request_.call);
}

// A write that may already be stored somewhere goes on as a retry. If its client has not made that possible,
// it stays here, because only the command knows its id.
void RegisterOp::Yield(const Turn& turn, RegisterCommand command) {
  const KeyspaceSpec* const keyspace = turn.view()->Keyspace(origin().keyspace);
  const bool proposed = command.proposed_ms != 0;
  std::optional<ForwardOp::KeyCall> call =
      proposed ? ForwardOp::RegisterRetryOf(request_.call) : request_.call;
  if (!call || keyspace == nullptr) {
    command.yields = false;
    return env().proposer.Submit(turn, id(), request_.row_key, std::move(command));
  }
  if (auto* const put = std::get_if<PutCall>(&*call)) put->value = std::move(command.value);
  Origin again = origin();
  again.has_yielded = true;
  again.failed_over = proposed;
  EndWithoutReply();
  std::visit([&](auto& each) { Begin(turn, env(), again, *keyspace, std::move(each), request_.deadline); },
             *call);
}

void RegisterOp::OnCommandEnded(const Turn& turn, const RegisterProposer::Ended& ended) {
  if (ended.yielded) return Yield(turn, std::move(*ended.yielded));
  const Operation operation = origin().operation;
  const WriteOutcome& outcome = ended.outcome;
  CallResult reply = {.status = StatusOf(outcome, operation)};
  if (ended.needed_ms != 0 && !ended.proposed) {
    reply = {.status = AttemptTooLate(request_.majority), .refusal = KeyRefusal{.stamp_ms = ended.needed_ms}};
  } else if (!ended.status.ok()) {
    const std::string why(ended.status.message());
    const char* const effect =
        request_.is_retry ? "; an earlier attempt may have taken effect" : "; nothing was changed";
    reply.status = ended.proposed ? OutcomeUnknown(why) : absl::Status(ended.status.code(), why + effect);
  } else if (operation == Operation::kGet) {
    reply.result.emplace<GetResult>(ResultOfGet(*ended.state, origin().keyspace, key())).now_ms =
        env().clock.checked() ? env().proposer.NowMs(turn) : 0;
  } else if (reply.status.ok()) {
    const bool is_delete = operation == Operation::kDelete;
    reply.result =
        WriteResult{.context = ContextOfVersion(is_delete ? 0 : outcome.version, origin().keyspace, key()),
                    .acks = ended.acks,
                    .is_delete = is_delete,
                    .was_absent = is_delete && outcome.sum == kDeletedNothing,
                    .version = outcome.version,
                    .sum = operation == Operation::kAdd ? std::optional(outcome.sum) : std::nullopt,
                    .expires_ms = is_delete ? std::nullopt : ended.expires_ms};
  } else {
    reply.refusal = {outcome.version, FreshStamp(*ended.state, env().proposer.NowMs(turn))};
    if (request_.returns_value_found && outcome.kind == WriteOutcome::Kind::kNotSo)
      reply.result = ResultOfGet(*ended.state, origin().keyspace, key());
  }
  if (absl::IsUnavailable(reply.status))
    reply.status = WithAcks(std::move(reply.status), {0, request_.majority});
  Reply(turn, std::move(reply));
  End();
}

void RegisterOp::OnAlarm(const Turn& turn) {
  OnCommandEnded(turn, {.id = id(),
                        .status = absl::UnavailableError("no majority of the key's replicas agreed in time"),
                        .proposed = at_gate_ == nullptr && env().proposer.Withdraw(id(), request_.row_key)});
}

void RegisterOp::Describe(SlowCall& slow) const {
  slow.keyspace = std::visit([](const auto& call) { return call.keyspace; }, request_.call);
  slow.key = key();
}

}  // namespace gyre
