// A put or delete. The common case comes first, from Begin to StoreHintsAndEnd.
#include "server/core/coordinator/write_op.h"

#include <algorithm>
#include <bit>
#include <cassert>
#include <utility>

#include "server/core/coordinator/call_checks.h"
#include "server/core/coordinator/call_errors.h"
#include "server/core/coordinator/forward_op.h"
#include "server/core/coordinator/record_checks.h"
#include "server/core/coordinator/record_values.h"
#include "server/core/coordinator/register_op.h"
#include "server/core/coordinator/sloppy_quorum.h"
#include "server/core/coordinator/write_retry.h"
#include "server/core/replica/restored.h"
#include "storage/format/context_codec.h"

namespace gyre {
namespace {

[[maybe_unused]] bool HasNoVersionOf(const std::string& record, const std::string& other) {
  return std::ranges::none_of(PutsOf(record), [&](const NamedWrite& put) {
    return put.dot.counter <= SeenCounter(other, put.dot.actor);
  });
}

}  // namespace

template <typename WriteCall>
void WriteOp::Begin(const Turn& turn, OpEnv& env, Origin origin, WriteCall&& call, Instant deadline) {
  const auto refuse = [&](const absl::Status& status) { env.replies.Fail(turn, origin, status); };
  const absl::StatusOr<const KeyspaceSpec*> found = FindKeyspace(*turn.view(), call.keyspace);
  if (!found.ok()) return refuse(found.status());
  const KeyspaceSpec& keyspace = **found;
  origin.keyspace = keyspace.id;
  if (keyspace.linearizable())
    return RegisterOp::Begin(turn, env, origin, keyspace, std::forward<WriteCall>(call), deadline);
  WriteRequest request(turn.view(), keyspace, std::forward<WriteCall>(call));
  if (absl::Status status = request.Validate(turn, env.limits); !status.ok()) return refuse(status);

  const std::string_view region = origin.region(turn);
  if (!KnowsGroup(turn, keyspace, region)) return refuse(GroupIsUnknown());
  WriteRoute route = {HoldersOf(turn, keyspace, request.token, request.strict, region)};
  if (absl::Status status = SetWriteQuorums(request, region, route); !status.ok()) return refuse(status);
  if (absl::Status status = CheckQuorumsAreUp(turn, route); !status.ok()) return refuse(status);

  const bool may_forward = !origin.forwarded_by;
  const NodeId coordinator = ChooseCoordinator(turn, request, region, route, may_forward, env);
  if (coordinator != turn.self) {
    if (!may_forward) return refuse(NodesDisagree());
    return ForwardOp::Begin(turn, env, origin, coordinator, std::get<WriteCall>(std::move(request.call)),
                            deadline);
  }
  const NodeId hint_for = route.replicas.hint_for(route.replicas.SlotOf(turn.self));
  WriteOp& op = env.ops.Add<WriteOp>(env.ops.NewId(), deadline, env, origin, std::move(request), route,
                                     hint_for, deadline);
  op.Run(turn);
}
template void WriteOp::Begin(const Turn&, OpEnv&, Origin, PutCall&&, Instant);
template void WriteOp::Begin(const Turn&, OpEnv&, Origin, DeleteCall&&, Instant);

WriteOp::WriteOp(OpId id, OpEnv& env, const Origin& origin, WriteRequest&& request, const WriteRoute& route,
                 NodeId hint_for, Instant deadline)
    : CallOp(id, env, origin),
      deadline_(deadline),
      request_(std::move(request)),
      local_(env.replica, request_, hint_for),
      reservation_(env.replace_gate.NewReservation()),
      replicator_(env, id, request_.row_key, route) {}

void WriteOp::Run(const Turn& turn) {
  assert(stage_ == Stage::kPreparing);
  // After a pause of this node, the write's inputs come before its alarm.
  if (turn.now.steady >= deadline_) return TimeOut(turn);
  if (absl::Status status = local_.CheckWritable(turn); !status.ok()) return Refuse(turn, status);

  WriteBase base;
  const absl::StatusOr<LocalCopy::Load> load = local_.LoadBase(turn, id(), replicas(), found_.merged, base);
  if (!load.ok()) return Refuse(turn, load.status());
  if (*load == LocalCopy::Load::kPending) return;
  if (*load == LocalCopy::Load::kNotMergeable) return RestartLater(turn);

  // An ordinary put takes none of these branches.
  if (env().replica.disk_is_overloaded() && !second_round_ && MustSpareDisk(base))
    return Refuse(turn, DiskIsOverloaded(turn.self));
  if (MustWaitAtGate(base)) return;
  if (request_.is_restore()) return Restore(turn, base);
  // A plain dot would replace all values, although this put may add none.
  if (request_.is_plain() && IsSuperseded(base.record, request_.write_id()))
    return ReplicateEarlierAttempt(turn, base);
  if (second_round_) return AddVersion(turn, base, second_round_->above);
  if (!request_.is_delete() && FindWrite(base.record, request_.write_id()) != nullptr) {
    // That attempt may have lost against an earlier write, which only a majority can rule out.
    const bool may_have_lost =
        replicator_.route().needs_majority() && (request_.is_plain() || !has_pre_read());
    if (!may_have_lost) return ReplicateEarlierAttempt(turn, base);
    if (!request_.is_retry()) {
      request_.MarkAsRetry();
      return Restart(turn);
    }
  }
  if (StartsPreRead(turn, base)) return;
  if (HasFutureContext(turn, env().limits, request_, base.record))
    return Refuse(turn, FutureContextError(request_, w()));
  if (request_.is_retry()) return ResolveRetry(turn, base);

  AddVersion(turn, base);
}

void WriteOp::AddVersion(const Turn& turn, WriteBase& base, Timestamp above) {
  // If the pre-read or the client knows a write of this node that the row has lost, the node continues under
  // a new incarnation. Otherwise the new dot would supersede that write unseen.
  Replica& replica = env().replica;
  replica.NoticeOwnDots(base.row->latest, found_.merged.record);
  if (request_.context) replica.NoticeOwnDots(base.row->latest, *request_.context);

  // The timestamp must exceed every one that the write has seen, every member's stable cut, and any that an
  // earlier attempt or an objecting replica may have.
  const CausalContext* const context = request_.context_or_null();
  // The record notes the writer's own last put as superseded just below the new dot, and that must be above
  // it.
  const Timestamp own = context != nullptr && context->own ? context->own->dot.counter.Next() : Timestamp();
  const Timestamp bound = std::max({base.record.seen.Max(), context ? context->Max() : Timestamp(), own,
                                    replica.watermarks().write_bound(), above});
  if (absl::Status status = CheckCanAddVersion(env(), request_, base.record, bound); !status.ok())
    return Refuse(turn, status);
  if (!replica.cuts().known) return AwaitClock();  // A new member has yet to learn the stable cut.
  std::optional<Dot> dot = replica.clock().Mint(turn.time_ms, bound, env().limits.drift_ms);
  replica.PersistClock(turn, dot ? Timestamp() : bound);
  if (!dot) return AwaitClock();  // Timestamps are reserved on disk first, so that no crash can repeat one.
  if (!request_.AllowsTimestamp(dot->counter)) return RefuseLateAttempt(turn, *dot);
  if (request_.is_plain() && request_.keyspace->conflict == ConflictRule::kSiblings)
    dot->actor = PlainActorOf(dot->actor);
  objections_ = Objections(CheckNeeded(), *dot);

  const size_t siblings_before = base.record.versions.size();
  Apply(turn, *dot, base.record);
  ReplicateChanged(turn, base, siblings_before, ContextAfterWrite(base.record, *dot, context));
}

peer::OrderCheck WriteOp::CheckNeeded() const {
  using enum peer::OrderCheck;
  const bool has_met_majority = second_round_ || found_.has_majority;
  if (has_met_majority || !replicator_.route().needs_majority()) return kNone;
  switch (request_.kind) {
    case WriteKind::kPlain:
      return kAboveAll;
    case WriteKind::kPutWithContext:
      return kAboveFloor;
    case WriteKind::kDeleteWithContext:
    case WriteKind::kRestore:
      return kNone;
  }
  std::unreachable();
}

void WriteOp::Apply(const Turn& turn, const Dot& dot, Record& record) {
  const ConflictRule rule = request_.keyspace->conflict;
  if (const auto* const del = std::get_if<DeleteCall>(&request_.call)) {
    // A delete with a context need not meet a quorum's rows. A retry may find its own tombstone.
    if (!del->context && !second_round_ && (!request_.is_retry() || record.empty()))
      objections_.KeepVersionsOf(record);
    return ApplyDelete(record, dot, request_.context.value_or(CausalContext{}), rule);
  }
  PutCall& put = *request_.put();
  uint64_t expires_ms = request_.expires_ms;
  if (put.keep_expiry)
    expires_ms = KeptExpiry(record, request_.context_or_null(), request_.is_plain(), env().clock.Ms(turn.now))
                     .value_or(expires_ms);
  // Every version needs an id, by which the context of its writer's next put can name it.
  const WriteId write_id = put.write_id.empty() ? WriteId{dot.actor.node, dot.counter.bits()} : put.write_id;
  // The mark makes both versions of a put go together. Plain versions need none, because the floor removes
  // them.
  const bool retried = request_.kind == WriteKind::kPutWithContext && (put.retry || second_round_);
  ApplyPut(record,
           {.dot = dot,
            .write_id = write_id,
            .retried = retried,
            .expires_ms = expires_ms,
            .value = std::move(put.value)},
           request_.context_or_null(), rule);
  if (FindWrite(record, write_id) != nullptr) {
    result_.expires_ms = expires_ms;
  } else {
    objections_ = {};  // The record lists the put as superseded, so its order does not matter.
  }
}

// Encodes `base.record`, and replicates it unless it has grown beyond a limit.
void WriteOp::ReplicateChanged(const Turn& turn, const WriteBase& base, size_t siblings_before,
                               CausalContext&& reply_context) {
  RecordBytes record = std::make_shared<const std::string>(EncodeRecord(base.record));
  const RecordSize before = {siblings_before, base.row->latest ? base.row->latest->size() : 0};
  absl::Status status =
      CheckRecordGrowth(env().limits, before, {base.record.versions.size(), record->size()});
  if (status.ok() && coordinates_as_fallback()) status = local_.CheckHintFits(turn, base, record);
  if (!status.ok()) return Refuse(turn, status);
  Replicate(turn, base, std::move(record), std::move(reply_context));
}

void WriteOp::Replicate(const Turn& turn, const WriteBase& base, RecordBytes record,
                        CausalContext&& reply_context) {
  assert(!found_.without_values || HasNoVersionOf(*record, *found_.merged.record));
  if (coordinates_as_fallback()) {
    if (absl::Status status = local_.CheckHintIsRecent(record); !status.ok()) return Refuse(turn, status);
  }
  stage_ = Stage::kReplicating;  // From here on, the write may take effect.
  result_.is_delete = request_.is_delete();
  if (result_.expires_ms) reply_context.expires_ms = *result_.expires_ms;
  result_.context = EncodeContext(reply_context, request_.keyspace->id, request_.key());
  // A lingering write is charged for its record only, so it releases the other copies of values.
  found_.merged.record.reset();
  if (PutCall* const put = request_.put()) std::string().swap(put->value);

  local_.Store(turn, id(), base, record);
  if (replaced_bytes_ != 0) env().replace_gate.KeepUntilDurable(replaced_bytes_);
  reservation_.Clear();
  replicator_.Start(turn, std::move(record), local_.cut(), objections_.check(), attempt());
  if (replicator_.has_skipped_node() && request_.is_strict() && !request_.is_restore()) {
    replicator_.SendToFallbacks(
        turn, HoldersWithFallbacks(turn, *request_.keyspace, request_.token, origin().region(turn)));
  }
  CheckQuorum(turn);
}

void WriteOp::OnStoreReply(const Turn& turn, NodeId from, uint64_t fence, const peer::StoreReply& reply) {
  if (!was_sent()) return;
  if (reply.unseen != nullptr && !objections_.OnRow(*reply.unseen, request_.keyspace->conflict))
    return OnStoreReply(turn, from, fence, {absl::StatusCode::kDataLoss});
  replicator_.OnReply(turn, from, fence, reply, deadline_);
  if (stage_ == Stage::kReplicating) return CheckQuorum(turn);
  if (replicator_.all_answered()) StoreHintsAndEnd(turn);
}

void WriteOp::CheckQuorum(const Turn& turn) {
  assert(stage_ == Stage::kReplicating);
  const Quorum& quorum = replicator_.quorum();
  if (quorum.verdict() == Verdict::kPending) return;
  result_.was_absent = second_round_
                           ? second_round_->was_absent
                           : result_.is_delete && objections_.FoundNoValue(env().clock.Ms(turn.now));
  if (quorum.verdict() == Verdict::kLost) {
    ReplyError(turn, WriteLost(quorum, replicator_.exhausted()));
  } else if (objections_.any()) {
    StartSecondRound(turn);
  } else {
    peer::Attempt complete = attempt();
    complete.witnesses = 1;
    env().replica.RememberAttempt(turn, complete);
    result_.acks = quorum.acks();
    result_.fallbacks = replicator_.fallback_acks();
    Reply(turn, {.result = std::move(result_)});
  }
  replicator_.DropDeferred();
  if (replicator_.all_answered() || env().draining) return StoreHintsAndEnd(turn);
  stage_ = Stage::kLingering;
  env().ops.Linger(turn, id(), replicator_.record().size());
}

void WriteOp::StoreHintsAndEnd(const Turn& turn) {
  assert(was_sent());
  replicator_.StoreHints(turn, coordinates_as_fallback());
  End();
}

// A write can end before this node's disk has stored it, because the others have made its quorum, or have
// refused it. Its client then sends the next one, so admission does not bound the queue for the disk. Small
// writes still pass for a while, because they are seldom the cause.
bool WriteOp::MustSpareDisk(const WriteBase& base) const {
  constexpr size_t kSmallBytes = 4 << 10;
  const size_t stored = base.row->latest ? base.row->latest->size() : 0;
  const size_t added = request_.is_delete() ? 0 : request_.put()->value.size();
  return stored + added > kSmallBytes || env().replica.disk_refuses_all();
}

bool WriteOp::MustWaitAtGate(const WriteBase& base) {
  const size_t stored = base.row->latest ? base.row->latest->size() : 0;
  if (stored <= ReplaceGate::kFreeBytes || replaced_bytes_ != 0) return false;
  if (!request_.is_delete() && stored <= request_.put()->value.size() + ReplaceGate::kFreeBytes) return false;
  replaced_bytes_ = stored;
  ReplaceGate& gate = env().replace_gate;
  if (!gate.is_open()) {
    gate.Enqueue(id());
    return true;
  }
  reservation_.Take(replaced_bytes_, SIZE_MAX);
  return false;
}

void WriteOp::PassGate(const Turn& turn) {
  reservation_.Take(replaced_bytes_, SIZE_MAX);
  Run(turn);
}

// Returns false if the write needs none, or has had it.
bool WriteOp::StartsPreRead(const Turn& turn, const WriteBase& base) {
  if (has_pre_read()) return false;
  const std::optional<PreReadReason> reason =
      WhyPreRead(turn, env(), request_, base.record, replicator_.route(), coordinates_as_fallback());
  if (!reason) return false;
  stage_ = Stage::kPreReading;
  pre_read_ =
      std::make_unique<PreRead>(turn, env(), id(), request_, origin().region(turn), *reason, deadline_);
  CheckPreRead(turn);
  return true;
}

void WriteOp::OnFetchReply(const Turn& turn, NodeId from, peer::FetchReply&& reply) {
  if (stage_ != Stage::kPreReading) return;
  if (reply.code == kWrongLayout) return RestartLater(turn);
  pre_read_->OnReply(turn, from, std::move(reply));
  CheckPreRead(turn);
}

void WriteOp::CheckPreRead(const Turn& turn) {
  assert(stage_ == Stage::kPreReading);
  if (!pre_read_->done()) return;
  if (pre_read_->ShouldAwaitLink(turn, env().replica.expected_hints(), origin().arrived, deadline_))
    return RestartLater(turn);
  if (absl::Status status = pre_read_->CheckEnoughAnswers(turn, w()); !status.ok())
    return Refuse(turn, status);
  if (const std::optional<Timestamp> cut = pre_read_->RestartAtCut()) {
    env().replica.watermarks().OnReadUnder(*cut);
    return Restart(turn);
  }
  absl::StatusOr<PreReadResult> result = pre_read_->Result();
  if (!result.ok()) return Refuse(turn, result.status());
  found_ = *std::move(result);
  if (request_.is_delete() && !request_.context && !request_.is_retry()) {
    absl::StatusOr<Record> read = DecodeRecord(*found_.merged.record);
    if (!read.ok()) return Refuse(turn, read.status());
    request_.context = CausalContext{.seen = std::move(read->seen)};
  }
  pre_read_.reset();
  stage_ = Stage::kPreparing;
  Run(turn);
}

// The new operation has another id, so that late acknowledgements of this round do not count for it.
void WriteOp::StartSecondRound(const Turn& turn) {
  // The first replicas may all have accepted the attempt. A retry would then rely on its timestamp being
  // final.
  if (replicator_.was_rerouted())
    return ReplyError(turn,
                      OutcomeUnknown("the key's replicas changed while it was being written elsewhere"));
  WriteRequest again = request_;
  if (PutCall* const put = again.put()) {
    absl::StatusOr<Record> sent = DecodeRecord(replicator_.record());
    if (!sent.ok()) return ReplyError(turn, OutcomeUnknown(std::string(sent.status().message())));
    put->value = std::move(sent->versions.back().value);  // It has the highest dot.
    put->write_id = sent->versions.back().write_id;
  }
  HandOver();
  const NodeId hint_for = replicas().hint_for(replicas().SlotOf(turn.self));
  WriteOp& op = env().ops.Add<WriteOp>(env().ops.NewId(), deadline_, env(), origin(), std::move(again),
                                       replicator_.route(), hint_for, deadline_);
  op.second_round_ = {objections_.above(), result_.was_absent};
  op.Run(turn);
}

// An earlier attempt has been applied. The write gets no new version, but must still reach W replicas.
void WriteOp::ReplicateEarlierAttempt(const Turn& turn, WriteBase& base) {
  Record& record = base.record;
  const Version* const earlier = FindWrite(record, request_.write_id());
  if (earlier == nullptr) {  // Its client has not seen the values that were written since.
    return Replicate(turn, base, base.bytes,
                     record.tombstone() ? ContextOf(record) : request_.context.value_or(CausalContext{}));
  }
  CausalContext reply_context = ContextAfterWrite(record, earlier->dot, request_.context_or_null());
  result_.expires_ms = earlier->expires_ms;
  // The mark tells replicas that other attempts of this put may still turn up.
  const bool marked = request_.is_retry() && !request_.is_plain() && MarkRetried(record, request_.write_id());
  Replicate(turn, base, marked ? std::make_shared<const std::string>(EncodeRecord(record)) : base.bytes,
            std::move(reply_context));
}

void WriteOp::ResolveRetry(const Turn& turn, WriteBase& base) {
  const absl::StatusOr<RetryAction> action =
      DecideRetry(request_, found_.recall, env().clock.Ms(turn.now), base.record);
  if (!action.ok()) return Refuse(turn, action.status());
  if (*action == RetryAction::kKeepRecord) return ReplicateEarlierAttempt(turn, base);
  const std::optional<Timestamp> bound =
      FloorOfRetry(request_, base.record, turn.time_ms, env().limits.drift_ms);
  if (!bound) return Refuse(turn, FloorTooHigh(w()));
  AddVersion(turn, base, *bound);
}

// Adds a value from a backup, with a timestamp below that of any live write (replica/restored.h). If the key
// already has a live value, that value is replicated instead.
void WriteOp::Restore(const Turn& turn, WriteBase& base) {
  if (!env().replica.cuts().known) return AwaitClock();
  if (StartsPreRead(turn, base)) return;
  Record& record = base.record;
  const Timestamp bound = std::max(found_.write_bound, record.seen.Max());
  if (absl::Status status = CheckCanAddVersion(env(), request_, record, bound); !status.ok())
    return Refuse(turn, status);
  env().replica.NoticeOwnDots(base.row->latest, found_.merged.record);

  PutCall& put = *request_.put();
  const size_t siblings_before = record.versions.size();
  const bool deleted_since_first_attempt = found_.recall.replaced && record.tombstone();
  if (!deleted_since_first_attempt) {
    ApplyRestored(record,
                  {.write_id = put.write_id,
                   .retried = put.retry,
                   .expires_ms = request_.expires_ms,
                   .value = std::move(put.value)},
                  found_.write_bound, env().clock.Ms(turn.now), request_.keyspace->conflict);
  }
  const Version* const restored = FindWrite(record, put.write_id);
  if (restored != nullptr) result_.expires_ms = request_.expires_ms;
  ReplicateChanged(turn, base, siblings_before,
                   restored ? ContextAfterWrite(record, restored->dot, nullptr) : CausalContext{});
}

void WriteOp::OnAlarm(const Turn& turn) {
  if (turn.now.steady >= deadline_) return TimeOut(turn);
  switch (stage_) {
    case Stage::kPreReading:
      pre_read_->OnAlarm(turn);
      return CheckPreRead(turn);
    case Stage::kAwaitingRestart:
      if (turn.now.steady >= restart_at_) Restart(turn);  // An earlier alarm is that of the pre-read.
      return;
    case Stage::kReplicating:
      replicator_.OnAlarm(turn);
      return CheckQuorum(turn);
    case Stage::kPreparing:
    case Stage::kLingering:
      return;
  }
}

void WriteOp::TimeOut(const Turn& turn) {
  if (request_.is_restore() && stage_ == Stage::kPreReading) {
    return Refuse(turn, absl::UnavailableError(
                            "a restore reads every replica that is up, and one has not answered in time; "
                            "nothing was changed. Try again, or stop that node"));
  }
  if (!was_sent()) return Refuse(turn, WriteNotBegun(w()));
  if (stage_ == Stage::kReplicating) ReplyError(turn, WriteTimedOut(replicator_.quorum()));
  StoreHintsAndEnd(turn);
}

void WriteOp::OnPeerLost(const Turn& turn, NodeId node) {
  if (was_sent()) return OnStoreReply(turn, node, /*fence=*/0, {absl::StatusCode::kUnavailable});
  if (stage_ != Stage::kPreReading) return;
  pre_read_->OnPeerLost(turn, node);
  CheckPreRead(turn);
}

void WriteOp::OnRowUnreadable(const Turn& turn, const absl::Status& status) {
  Refuse(turn, absl::UnavailableError("the coordinator cannot read its copy of the key: " +
                                      std::string(status.message()) + "; nothing was changed"));
}

void WriteOp::OnLayoutsChanged(const Turn& turn) {
  if (!was_sent()) return Restart(turn);
  if (stage_ == Stage::kReplicating) Reroute(turn);
}

// The record has been sent, so the write cannot start over. It must now reach the quorums of the new layout.
void WriteOp::Reroute(const Turn& turn) {
  const KeyspaceSpec* const keyspace = turn.view()->Keyspace(request_.keyspace->id);
  if (keyspace == nullptr) return;  // It was dropped.
  const std::string_view region = origin().region(turn);
  if (!KnowsGroup(turn, *keyspace, region)) {
    // If the placement is the same, the write's quorums already include that of the new layout.
    if (request_.view->layout.fence == turn.view()->layout.fence) return;
    ReplyError(turn, OutcomeUnknown("the node that was asked has left the cluster"));
    return StoreHintsAndEnd(turn);
  }
  request_.view = turn.view();
  request_.keyspace = keyspace;
  WriteRoute route = {HoldersOf(turn, *keyspace, request_.token, request_.strict, region)};
  if (!SetWriteQuorums(request_, region, route).ok()) {  // There are fewer replicas than W now: require all.
    route.need = {route.replicas.first(), static_cast<uint8_t>(std::popcount(route.replicas.first()))};
  }
  replicator_.Reroute(turn, route);
  CheckQuorum(turn);
}

void WriteOp::Refuse(const Turn& turn, const absl::Status& status) {
  assert(!was_sent());
  Fail(turn, second_round_ ? SecondRoundFailed(status.code()) : status);
}

// The client may have retried this write elsewhere, and written the key again. If it is still waiting, it
// learns which limit its next attempt needs.
void WriteOp::RefuseLateAttempt(const Turn& turn, const Dot& dot) {
  assert(!was_sent());
  if (second_round_) return Refuse(turn, AttemptTooLate(w()));
  Reply(turn, {.status = AttemptTooLate(w()), .refusal = KeyRefusal{.stamp_ms = dot.counter.millis()}});
  End();
}

// The new operation has another id, so late events for this one are ignored.
void WriteOp::Restart(const Turn& turn) {
  assert(!was_sent());
  if (second_round_) return Refuse(turn, absl::AbortedError("the replicas have changed"));
  EndWithoutReply();
  std::visit([&](auto& call) { Begin(turn, env(), origin(), std::move(call), deadline_); }, request_.call);
}

void WriteOp::RestartLater(const Turn& turn) {
  assert(!was_sent());
  stage_ = Stage::kAwaitingRestart;
  pre_read_.reset();
  restart_at_ = turn.now.steady + kLayoutRetryDelay;
  SetAlarm(restart_at_);
}

void WriteOp::Describe(SlowCall& slow) const {
  slow.keyspace = std::visit([](const auto& call) { return call.keyspace; }, request_.call);
  slow.key = request_.key();
}

}  // namespace gyre
