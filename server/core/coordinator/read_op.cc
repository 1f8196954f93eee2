// A get, from the call to the reply and read repair.
#include "server/core/coordinator/read_op.h"

#include <algorithm>
#include <cassert>
#include <utility>

#include "server/core/coordinator/call_checks.h"
#include "server/core/coordinator/call_errors.h"
#include "server/core/coordinator/record_values.h"
#include "server/core/coordinator/register_op.h"
#include "server/core/coordinator/sloppy_quorum.h"
#include "storage/format/context_codec.h"

namespace gyre {
namespace {

// Adds the writes that the call's contexts have seen to `seen`.
absl::Status JoinContexts(const GetCall& call, const KeyspaceSpec& keyspace, VersionVector& seen) {
  if (call.contexts.size() > GetCall::kContextsMax) {
    return absl::InvalidArgumentError("contexts are " + std::to_string(call.contexts.size()) +
                                      "; there may be at most " + std::to_string(GetCall::kContextsMax));
  }
  for (const std::string& encoded : call.contexts) {
    const absl::StatusOr<CausalContext> context = DecodeContext(encoded, keyspace.id, call.key);
    if (!context.ok()) return context.status();
    seen.Join(context->seen);
    if (context->own) seen.Add(context->own->dot);
  }
  return absl::OkStatus();
}

// Whether `seen` includes all writes of `wanted`. Every replica has had the writes up to the stable `cut`,
// even if garbage collection has removed them from the record.
bool HasSeen(const VersionVector& seen, Timestamp cut, const VersionVector& wanted) {
  return std::ranges::all_of(wanted.entries(), [&](const VersionVector::Entry& entry) {
    return entry.counter <= cut || seen.Covers(Dot{entry.actor, entry.counter});
  });
}

absl::StatusOr<Record> DecodeMerged(const absl::StatusOr<CutRecord>& merged) {
  if (!merged.ok()) return merged.status();
  if (merged->record == nullptr) return Record();
  return DecodeRecord(*merged->record);
}

}  // namespace

void ReadOp::Begin(const Turn& turn, OpEnv& env, Origin origin, GetCall&& call, Instant deadline) {
  const auto refuse = [&](const absl::Status& status) { env.replies.Fail(turn, origin, status); };
  const absl::StatusOr<const KeyspaceSpec*> found = FindKeyspace(*turn.view(), call.keyspace);
  if (!found.ok()) return refuse(found.status());
  const KeyspaceSpec& keyspace = **found;
  origin.keyspace = keyspace.id;
  if (keyspace.linearizable()) {
    call.contexts.clear();  // A linearizable read is at least as recent as any context.
    return RegisterOp::Begin(turn, env, origin, keyspace, std::move(call), deadline);
  }
  if (absl::Status status = CheckKey(call.key); !status.ok()) return refuse(status);

  const Token token = keyspace.partition.TokenOf(call.key);
  const std::string_view region = origin.region(turn);
  if (!KnowsGroup(turn, keyspace, region)) return refuse(GroupIsUnknown());
  const ReplicaSet readers = ReadersOf(turn, keyspace, token, call.strict, region);
  const absl::StatusOr<int> r =
      NeededReplicas("r", call.r, keyspace.r, AsRead(turn, keyspace), readers.size(), region);
  if (!r.ok()) return refuse(r.status());
  Setup setup = {keyspace, token, readers, *r, {}, env.read_latencies.For(turn, readers, *r), deadline};
  if (absl::Status status = JoinContexts(call, keyspace, setup.client_has_seen); !status.ok())
    return refuse(status);

  // Most reads end before they are hedged, so the alarm for the deadline is set only then.
  const bool can_hedge = *r < readers.size();
  const Instant alarm = can_hedge ? std::min(turn.now.steady + setup.latency.p95(), deadline) : deadline;
  ReadOp& op =
      env.ops.Add<ReadOp>(env.ops.NewId(), alarm, env, origin, turn, std::move(call), std::move(setup));
  if (keyspace.sloppy()) op.gather_.fanout().AllowExtension(turn.now.steady, deadline);
  op.gather_.Start(turn, op.id(), env.replica.cuts());
  op.CheckQuorum(turn);  // Too many replicas may be down.
}

ReadOp::ReadOp(OpId id, OpEnv& env, const Origin& origin, const Turn& turn, GetCall&& call, Setup&& setup)
    : CallOp(id, env, origin),
      view_(turn.view()),
      keyspace_(setup.keyspace),
      token_(setup.token),
      call_(std::move(call)),
      client_has_seen_(std::move(setup.client_has_seen)),
      started_(turn.now.steady),
      deadline_(setup.deadline),
      latency_(setup.latency),
      gather_(setup.readers, setup.r, MakeRowKey(keyspace_.id, setup.token.value, call_.key)),
      held_(&env.answer_bytes) {}

void ReadOp::OnFetchReply(const Turn& turn, NodeId from, peer::FetchReply&& reply) {
  if (stage_ == Stage::kAwaitingRestart) return;
  if (stage_ == Stage::kReading) {
    if (reply.code == kWrongLayout) return RestartLater(turn);
    send_queue_was_full_ |= reply.code == absl::StatusCode::kResourceExhausted;
    latency_.Add(turn.now.steady - started_);
    if (!held_.Take(reply.record ? reply.record->size() : 0, env().limits.answer_bytes))
      return Fail(turn, TooManyAnswersHeld(env().answer_bytes));
  }
  gather_.Answer(turn, id(), from, std::move(reply));
  if (const std::optional<Instant> until = gather_.fanout().extended_until()) SetAlarm(*until);
  CheckQuorum(turn);
}

void ReadOp::CheckQuorum(const Turn& turn) {
  const Fanout& fanout = gather_.fanout();
  if (stage_ == Stage::kWritingBack) return;
  if (stage_ == Stage::kLingering) {
    if (!fanout.waiting()) StopLingering(turn);
    return;
  }
  assert(stage_ == Stage::kReading);
  if (fanout.verdict() == Verdict::kPending) return;
  if (fanout.verdict() == Verdict::kLost) return Fail(turn, QuorumError(turn));
  if (gather_.MustAskAgain()) {  // A tombstone may have been garbage-collected between two answers.
    env().replica.watermarks().OnReadUnder(gather_.highest_cut());
    return Restart(turn);
  }

  // The replicas usually agree, and then the record is decoded only once, for the reply.
  const CutRecord* const common = gather_.CommonAnswer();
  const absl::StatusOr<CutRecord> merged = common ? *common : gather_.Merged(keyspace_.conflict);
  if (!TryReply(turn, merged, /*answers_agree=*/common != nullptr)) return;
  if (!fanout.waiting() || env().draining) return RepairAndEnd(turn, merged);
  Linger(turn);
}

void ReadOp::Linger(const Turn& turn) {
  stage_ = Stage::kLingering;
  held_.Clear();  // Lingering operations have a limit of their own.
  env().ops.Linger(turn, id(), gather_.bytes());
}

// Returns false if the reply must wait for a write-back, or for an answer that is as new as what the client
// has seen.
bool ReadOp::TryReply(const Turn& turn, const absl::StatusOr<CutRecord>& merged, bool answers_agree) {
  absl::StatusOr<Record> record = DecodeMerged(merged);
  if (!record.ok()) {
    ReplyError(turn, record.status());
  } else if (HasSeen(record->seen, gather_.highest_cut(), client_has_seen_)) {
    const uint64_t now_ms = env().clock.Ms(turn.now);
    GetResult result = {TakeValues(*record, now_ms, /*keys_only=*/false),
                        EncodeContext(ContextOfRead(*record, now_ms), keyspace_.id, call_.key)};
    if ((!answers_agree || turn.layouts.moving()) && StartWriteBack(turn, *merged)) {
      result_ = std::move(result);
    } else {
      Reply(turn, {.result = std::move(result)});
    }
  } else {
    if (!gather_.fanout().waiting()) gather_.AskNext(turn, id());
    if (!gather_.fanout().waiting()) ReplyError(turn, NotSeenYet());  // No replica is left to ask.
  }
  return has_replied();
}

// Returns false if none is needed.
bool ReadOp::StartWriteBack(const Turn& turn, const CutRecord& merged) {
  constexpr Duration kUsualSync = Millis(10);
  const Fanout& fanout = gather_.fanout();
  if (fanout.quorum().need() < Majority(fanout.replicas().size())) return false;
  const KeyspaceSpec* const keyspace = turn.view()->Keyspace(keyspace_.id);
  const std::string_view region = origin().region(turn);
  if (keyspace == nullptr || !KnowsGroup(turn, *keyspace, region)) return false;
  write_back_ = WriteBack::IfNeeded(turn, *keyspace, token_, region, gather_, merged);
  if (write_back_ == nullptr) return false;
  stage_ = Stage::kWritingBack;
  write_back_->Start(turn, id());
  hedge_at_ = turn.now.steady + latency_.p95() + kUsualSync;
  SetAlarm(hedge_at_);
  return true;
}

void ReadOp::OnStoreReply(const Turn& turn, NodeId from, uint64_t /*fence*/, const peer::StoreReply& reply) {
  if (stage_ != Stage::kWritingBack) return;
  if (reply.code == kWrongLayout) return RestartLater(turn);
  write_back_->OnReply(turn, id(), from, reply.code == absl::StatusCode::kOk);
  CheckWriteBack(turn);
}

void ReadOp::CheckWriteBack(const Turn& turn) {
  const Quorum& quorum = write_back_->quorum();
  if (quorum.verdict() == Verdict::kPending) return;
  if (quorum.verdict() == Verdict::kLost) return Fail(turn, WriteBackFailed(quorum));
  Reply(turn, {.result = std::move(result_)});
  gather_.fanout().waiting() && !env().draining ? Linger(turn) : StopLingering(turn);
}

// Read repair. Nothing waits for its acknowledgements, and a repair that is lost is left to anti-entropy.
void ReadOp::RepairAndEnd(const Turn& turn, const absl::StatusOr<CutRecord>& merged) {
  assert(gather_.fanout().verdict() == Verdict::kMet);
  if (merged.ok() && merged->record != nullptr) {
    for (const NodeId node : gather_.Stale(merged->record)) {
      if (write_back_ && write_back_->WasSent(node, merged->record)) continue;
      turn.Send(
          node, /*op=*/0,
          peer::StoreRow{
              .row_key = gather_.row_key(), .record = merged->record, .cut = merged->cut, .repair = true});
    }
  }
  End();
}

// The merge now includes the answers that arrived after the reply.
void ReadOp::StopLingering(const Turn& turn) { RepairAndEnd(turn, gather_.Merged(keyspace_.conflict)); }

void ReadOp::OnAlarm(const Turn& turn) {
  if (stage_ == Stage::kReading && gather_.fanout().EndExtensionIfDue(turn.now.steady))
    return CheckQuorum(turn);
  if (turn.now.steady < deadline_) {
    if (stage_ == Stage::kAwaitingRestart) return Restart(turn);
    if (stage_ == Stage::kReading) gather_.AskNext(turn, id());  // the hedged request
    if (stage_ == Stage::kWritingBack && turn.now.steady >= hedge_at_) write_back_->Hedge(turn, id());
    return SetAlarm(deadline_);
  }
  if (stage_ == Stage::kLingering) return StopLingering(turn);
  if (stage_ == Stage::kWritingBack) return Fail(turn, WriteBackFailed(write_back_->quorum()));
  const Quorum& quorum = gather_.fanout().quorum();
  Fail(turn, quorum.verdict() == Verdict::kMet ? NotSeenYet() : ReadTimedOut(quorum));
}

void ReadOp::OnPeerLost(const Turn& turn, NodeId node) {
  if (stage_ == Stage::kAwaitingRestart) return;
  gather_.Lost(turn, id(), node);
  if (stage_ == Stage::kWritingBack)
    return OnStoreReply(turn, node, /*fence=*/0, {absl::StatusCode::kUnavailable});
  CheckQuorum(turn);
}

// In the other stages, the replicas refuse a read whose layout is outdated.
void ReadOp::OnLayoutsChanged(const Turn& turn) {
  if (stage_ == Stage::kWritingBack) Restart(turn);
}

absl::Status ReadOp::QuorumError(const Turn& turn) const {
  if (!send_queue_was_full_) return ReadLost(turn, gather_.fanout().replicas(), gather_.fanout().quorum());
  return absl::ResourceExhaustedError(
      "the replicas' send queues to this node are full; read fewer large values at a time");
}

// The new operation has another id, so late answers to this one are ignored.
void ReadOp::Restart(const Turn& turn) {
  EndWithoutReply();
  Begin(turn, env(), origin(), std::move(call_), deadline_);
}

void ReadOp::RestartLater(const Turn& turn) {
  stage_ = Stage::kAwaitingRestart;
  SetAlarm(turn.now.steady + kLayoutRetryDelay);
}

void ReadOp::Describe(SlowCall& slow) const {
  slow.keyspace = call_.keyspace;
  slow.key = call_.key;
}

}  // namespace gyre
