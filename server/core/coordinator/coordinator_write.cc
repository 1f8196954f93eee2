// Puts and deletes: from the call to the record that every replica stores.
#include <algorithm>
#include <bit>
#include <cassert>
#include <utility>

#include "server/core/coordinator/acks.h"
#include "server/core/coordinator/call_checks.h"
#include "server/core/coordinator/call_errors.h"
#include "server/core/coordinator/coordinator.h"
#include "server/core/coordinator/record_values.h"
#include "server/core/coordinator/sloppy_quorum.h"
#include "server/core/replica/restored.h"
#include "storage/format/context_codec.h"
#include "storage/format/row_key.h"

namespace gyre {
namespace {

bool Knows(const Record& record, const CausalContext& context) {
  return record.seen.Covers(context.seen) && (!context.own || record.seen.Covers(context.own->dot));
}

// Of siblings the latest, so that nothing is lost before its time. nullopt: the key has no value.
std::optional<uint64_t> ExpiryToKeep(const Record& record, uint64_t now_ms) {
  std::optional<uint64_t> latest;
  for (const Version* const version : VisibleVersions(record, now_ms)) {
    if (version->expires_ms == 0) return 0;
    latest = std::max(latest.value_or(0), version->expires_ms);
  }
  return latest;
}

absl::Status KnowsNoConditions(const KeyspaceSpec& keyspace) {
  return absl::InvalidArgumentError("keyspace \"" + keyspace.name +
                                    "\" does not support conditional writes or add; create one that does: "
                                    "gyre keyspace create NAME --conflict linearizable");
}

absl::Status ContextIsFromFuture(const WriteOp& op) {
  if (op.view->ReplicationOf(*op.keyspace).has_several_groups()) {
    return WithAcks(
        absl::UnavailableError("context is from the future: no replica in this region has seen what it "
                               "claims; nothing was changed. Try again, or read the key here"),
        {0, op.need.need});
  }
  return absl::InvalidArgumentError(
      "context is from the future: no replica has seen what it claims. Read the key again");
}

absl::Status TakeContext(const std::optional<std::string>& encoded, WriteOp& op) {
  if (!encoded) return absl::OkStatus();
  absl::StatusOr<CausalContext> context = DecodeContext(*encoded, op.keyspace->id, op.key());
  if (!context.ok()) return context.status();
  op.context = *std::move(context);
  return absl::OkStatus();
}

}  // namespace

template <typename Write>
void Coordinator::BeginWrite(const Turn& turn, Origin origin, Write&& call, Micros deadline) {
  const absl::StatusOr<const KeyspaceSpec*> keyspace = FindKeyspace(*turn.view(), call.keyspace);
  if (!keyspace.ok()) return Fail(turn, origin, keyspace.status());
  origin.keyspace = (*keyspace)->id;
  if ((*keyspace)->linearizable())
    return BeginRegister(turn, origin, **keyspace, std::forward<Write>(call), deadline);
  Pool<Op>::Pointer made = pool_.Make(std::in_place_type<WriteOp>, origin, turn.view(), **keyspace,
                                      std::forward<Write>(call), deadline);
  auto& op = std::get<WriteOp>(*made);
  if (absl::Status status = Prepare(turn, op, std::get<Write>(op.call)); !status.ok())
    return Fail(turn, origin, std::move(status));
  RouteWrite(turn, std::move(made));
}
template void Coordinator::BeginWrite(const Turn&, Origin, PutCall&&, Micros);
template void Coordinator::BeginWrite(const Turn&, Origin, DeleteCall&&, Micros);

// Coordinates the write, or forwards it to a better node.
void Coordinator::RouteWrite(const Turn& turn, Pool<Op>::Pointer made) {
  auto& op = std::get<WriteOp>(*made);
  const Origin& origin = op.origin;
  op.token = op.keyspace->partition.TokenOf(op.key());
  op.row_key = MakeRowKey(op.keyspace->id, op.token.value, op.key());
  const std::string_view region = origin.region(turn);
  if (!KnowsGroup(turn, *op.keyspace, region)) return Fail(turn, origin, GroupIsUnknown());
  op.replicas = HoldersOf(turn, *op.keyspace, op.token, op.strict, region);
  if (absl::Status status = PrepareQuorum(turn, op); !status.ok())
    return Fail(turn, origin, std::move(status));
  // A primary of the call's group, or where none is up, who stands in for one.
  const int own = op.replicas.SlotOf(turn.self);
  // Of those that are up, one whose clock is right.
  const bool hand_on = clock_is_off_ && !origin.forwarded_by;
  // And one that holds the key: a new replica, while it fetches, would have to read it from the others.
  const bool moving = turn.layouts.moving();
  const ReplicaSet readers =
      moving ? ReplicaSet::ToRead(*turn.reads(), AsRead(turn, *op.keyspace), op.token, region) : ReplicaSet();
  const auto rank = [&](int slot) {
    if (!op.replicas.Counts(slot)) return 8;
    return (op.replicas.hint_for(slot) ? 4 : 0) + (moving && readers.SlotOf(op.replicas[slot]) < 0 ? 2 : 0) +
           (hand_on && slot == own ? 1 : 0);
  };
  const auto order = [&](int slot) { return std::pair(rank(slot), turn.IsFar(op.replicas[slot])); };
  int best = -1;
  for (int slot = 0; slot < op.replicas.size(); ++slot) {
    if (turn.Up(op.replicas[slot]) && (best < 0 || order(slot) < order(best))) best = slot;
  }
  assert(best >= 0);  // enough of them are up
  const bool coordinates = own >= 0 && rank(own) <= rank(best);
  if (!coordinates) {
    const NodeId to = op.replicas[best];
    if (origin.forwarded_by) {
      return Fail(turn, origin,
                  absl::UnavailableError("the nodes disagree for the moment on which of them hold this key "
                                         "or are up. Nothing was changed; try again"));
    }
    return std::visit([&](auto& call) { Forward(turn, origin, to, std::move(call), op.deadline); }, op.call);
  }
  const NodeId hint_for = op.replicas.hint_for(own);
  op.own_key = hint_for ? MakeHintKey(hint_for.value, op.row_key) : op.row_key;
  const OpId id = op.origin.op = next_op_++;
  Keep(id, std::move(made), op.deadline);
  Resume(turn, id);
}

// These two check all that can be said about a call before its row is read.
absl::Status Coordinator::Prepare(const Turn& turn, WriteOp& op, PutCall& put) const {
  const uint64_t now_ms = turn.time_ms;
  if (absl::Status status = CheckWrite(put, limits_, now_ms); !status.ok()) return status;
  if (put.if_version || put.delta || put.version_above != 0 || put.not_after_ms != 0)
    return KnowsNoConditions(*op.keyspace);
  const Expiry expiry = ExpiryOf(put, *op.keyspace);
  op.expires_ms = expiry.ttl_ms == 0 ? expiry.at_ms : now_ms + expiry.ttl_ms;
  if (put.context == kRestoreContext) {
    op.restores = op.strict = true;  // A fallback may refuse so low a timestamp.
    if (!put.write_id.empty() && !put.keep_expiry) return absl::OkStatus();
    return absl::InvalidArgumentError(
        "a put with the context \"restore\" needs a write_id, and takes no keep_expiry");
  }
  if (absl::Status status = TakeContext(put.context, op); !status.ok()) return status;
  // Who has seen this very write and sends it again does not supersede it.
  if (op.context && op.context->own && !put.write_id.empty() && op.context->own->write_id == put.write_id) {
    op.context->own.reset();
    put.retry = true;
  }
  // A retry supersedes nothing that its first attempt may not have seen.
  if (put.retry && !op.context) op.context.emplace();
  return absl::OkStatus();
}

absl::Status Coordinator::Prepare(const Turn&, WriteOp& op, const DeleteCall& del) const {
  if (absl::Status status = CheckWrite(del); !status.ok()) return status;
  if (del.if_version || del.not_after_ms != 0) return KnowsNoConditions(*op.keyspace);
  return TakeContext(del.context, op);
}

// How many of `replicas` must confirm, by each active layout; whether so many can be reached.
absl::Status Coordinator::PrepareQuorum(const Turn& turn, WriteOp& op) const {
  const ReplicaSet& replicas = op.replicas;
  const absl::StatusOr<int> need = NeededReplicas("w", op.w, op.keyspace->w, *op.keyspace,
                                                  std::popcount(replicas.first()), op.origin.region(turn));
  if (!need.ok()) return need.status();
  op.need = {replicas.first(), static_cast<uint8_t>(*need)};
  op.need_other = {};
  if (replicas.second() != 0) {
    // A layout with fewer replicas asks for no more than it has.
    const int size = std::popcount(replicas.second());
    const ReplicaCount& count = op.w ? *op.w : op.keyspace->w;
    const int there = CountOf(count, size);
    op.need_other = {replicas.second(), static_cast<uint8_t>(there == 0 ? size : there)};
  }
  for (const Quorum::Group& group : {op.need, op.need_other}) {
    int up = 0;
    for (int slot = 0; slot < replicas.size(); ++slot) {
      if ((group.slots >> slot & 1) != 0 && turn.Up(replicas[slot])) ++up;
    }
    if (up < group.need) {
      return WithAcks(
          absl::UnavailableError(DescribeMissing(turn, replicas, group) + "; nothing was changed"),
          {0, group.need});
    }
  }
  return absl::OkStatus();
}

void Coordinator::Resume(const Turn& turn, OpId id) {
  WriteOp* op = Find<WriteOp>(id);
  if (op == nullptr) return;  // its deadline passed while it waited
  const CutRecord& found = std::get<WriteOp::Preparing>(op->stage).found;
  const PutCall* const put = op->put();
  if (const absl::Status& health = put == nullptr ? replica_.health() : replica_.holdings().room();
      !health.ok()) {
    return FailWrite(turn, id,
                     absl::Status(health.code(), "node " + ToString(turn.self) +
                                                     " refuses writes: " + std::string(health.message())));
  }
  RowTable::Entry* row = nullptr;
  const absl::StatusOr<RecordBytes> base = BaseOf(turn, id, *op, row);
  if (!base.ok()) return FailWrite(turn, id, base.status());
  if (row == nullptr) return;  // it waits for a row, or begins anew
  Record record;
  if (*base != nullptr) {
    absl::StatusOr<Record> decoded = DecodeRecord(**base);
    if (!decoded.ok()) return FailWrite(turn, id, decoded.status());
    record = *std::move(decoded);
  }
  if (op->restores) return RestoreRow(turn, id, *op, *row, std::move(record));
  if (const Version* known = put ? FindWrite(record, put->write_id) : nullptr) {
    // A retry of a put that arrived: answer with what it did, once enough replicas have it, and know that
    // there may be more of it.
    std::string context_after =
        EncodeContext(ContextAfterWrite(record, known->dot, op->context ? &*op->context : nullptr),
                      op->keyspace->id, op->key());
    op->expires_ms = known->expires_ms;
    const bool marked = op->is_retry() && MarkRetried(record, put->write_id);
    return Store(turn, id, *op, *row,
                 marked ? std::make_shared<const std::string>(EncodeRecord(record)) : *base,
                 std::move(context_after));
  }
  const uint64_t far_ahead = CounterOfMillis(turn.time_ms + limits_.drift_ms);
  const bool from_future = op->context && op->context->Max() > far_ahead && !Knows(record, *op->context);
  // Who has its writer's last write knows what that superseded, which the context need not say.
  const bool lacks_own = op->context && op->context->own && !record.seen.Covers(op->context->own->dot);
  const bool may_overwrite = op->context && AddsToFullPartition(*op, record);  // a key that this node missed
  const bool must_read = from_future || lacks_own || op->is_retry() || (put == nullptr && !op->context) ||
                         replica_.holdings().filling(op->row_key) || may_overwrite ||
                         (put && put->keep_expiry);
  if (!found.record && (must_read || MayLackLastWrite(*op) || MayLoseByTime(turn, *op, record)))
    return ReadBeforeWrite(turn, id, *op, must_read);
  if (from_future) return FailWrite(turn, id, ContextIsFromFuture(*op));
  if (op->is_retry() && EndsAsRetry(turn, id, *op, *row, *base, record)) return;
  // Before the actor mints for this row, it must be known whether the row holds all that the actor minted for
  // it.
  replica_.NoticeOwnDots(row->latest, found.record);
  if (op->context) replica_.NoticeOwnDots(row->latest, *op->context);
  if (op->is_retry() && !put->context) op->context = ContextOfRetry(turn, *put, record);
  ChangeRow(turn, id, *op, *row, std::move(record));
}

// What the write builds on, and the row that it changes; without the row (and a meaning) while one must be
// read first. A fallback mints on all its hints of the key, and on the row that it may still hold from when
// it was a replica, or its vector would claim what only another of them holds.
absl::StatusOr<RecordBytes> Coordinator::BaseOf(const Turn& turn, OpId id, WriteOp& op,
                                                RowTable::Entry*& row) {
  RowTable& rows = replica_.rows();
  RowTable::Entry* const own = rows.Find(op.own_key);
  if (own == nullptr) {
    rows.Park(op.own_key, ResumeWrite{id}, turn.out);
    return RecordBytes();
  }
  const bool is_fallback = op.own_key != op.row_key;
  const CutRecord& found = std::get<WriteOp::Preparing>(op.stage).found;
  absl::StatusOr<RecordBytes> base = own->latest;
  if (found.record != nullptr) {
    const absl::StatusOr<Intake> intake =
        replica_.Take(turn, op.own_key, own->latest, found, op.keyspace->conflict);
    if (!intake.ok()) return intake.status();
    // The own row must be vetted first, or the read is from before the cut of all.
    if (intake->verdict == Intake::kDisputed ||
        (!intake->taken() && NewestCounter(*found.record) > replica_.cuts().cut)) {
      BeginAnewSoon(turn, id, op);
      return RecordBytes();
    }
    base = intake->row;
  }
  std::vector<std::string> keys;
  if (is_fallback) keys = {op.own_key, op.row_key};
  for (int slot = 0; slot < op.replicas.size() && is_fallback; ++slot)
    keys.push_back(MakeHintKey(op.replicas.primary(slot).value, op.row_key));
  for (size_t i = 1; i < keys.size(); ++i) {
    const RowTable::Entry* const other = rows.Find(keys[i]);
    if (other == nullptr) {
      rows.Park(keys[i], ResumeWrite{id}, turn.out, std::span(keys).first(i));
      return RecordBytes();
    }
    if (base.ok()) base = MergeBytes(*base, other->latest, op.keyspace->conflict);
  }
  if (!base.ok()) return base.status();
  row = own;
  return Collected(*std::move(base), replica_.holdings().collect_cut(turn, op.row_key));
}

bool Coordinator::InFullPartition(std::string_view row_key) const {
  return std::ranges::binary_search(full_.floors, row_key.substr(0, kRowKeyPrefixBytes), std::less<>());
}

bool Coordinator::AddsToFullPartition(const WriteOp& op, const Record& record) const {
  return record.empty() && op.put() && !op.put()->beyond_partition_limit && InFullPartition(op.row_key);
}

absl::Status Coordinator::CheckCanChange(const WriteOp& op, const Record& record, uint64_t floor) const {
  if (AddsToFullPartition(op, record)) return PartitionIsFull();
  if (floor < kCounterMax) return absl::OkStatus();
  return absl::FailedPreconditionError(
      "the key holds a write with the highest possible timestamp, so no write can follow it; nothing was "
      "changed. Use another key");
}

void Coordinator::ChangeRow(const Turn& turn, OpId id, WriteOp& op, RowTable::Entry& row, Record record) {
  const CausalContext* context = op.context ? &*op.context : nullptr;
  const uint64_t floor =
      std::max({record.seen.Max(), context ? context->Max() : 0, replica_.holdings().mint_floor()});
  if (absl::Status status = CheckCanChange(op, record, floor); !status.ok())
    return FailWrite(turn, id, std::move(status));
  if (!replica_.cuts().known) return waiting_for_clock_.push_back(id);
  const std::optional<Dot> dot = replica_.clock().Mint(turn.time_ms, floor, limits_.drift_ms);
  replica_.PersistClock(turn, dot ? 0 : floor);
  if (!dot) return waiting_for_clock_.push_back(id);
  const size_t siblings_before = record.versions.size();
  std::visit(
      Overloaded{[&](PutCall& put) {
                   if (put.keep_expiry)
                     op.expires_ms = ExpiryToKeep(record, clock_.Ms(turn.now)).value_or(*op.expires_ms);
                   ApplyPut(record,
                            {.dot = *dot,
                             // Its writer must be able to name it.
                             .write_id =
                                 put.write_id.empty() ? WriteId{dot->actor.node, dot->counter} : put.write_id,
                             .retried = put.retry,
                             .expires_ms = *op.expires_ms,
                             .value = std::move(put.value)},
                            context, op.keyspace->conflict);
                   if (put.retry && FindWrite(record, put.write_id) == nullptr) op.expires_ms.reset();
                 },
                 [&](const DeleteCall& del) {
                   // With a context of its own it has read no quorum, and cannot tell.
                   op.was_absent = !del.context && VisibleVersions(record, clock_.Ms(turn.now)).empty();
                   ApplyDelete(record, *dot, *context, op.keyspace->conflict);
                 }},
      op.call);
  StoreChanged(turn, id, op, row, record, siblings_before, ContextAfterWrite(record, *dot, context));
}

// If the key keeps what it has, that is stored on W replicas instead.
void Coordinator::RestoreRow(const Turn& turn, OpId id, WriteOp& op, RowTable::Entry& row, Record record) {
  if (!replica_.cuts().known) return waiting_for_clock_.push_back(id);
  const RecordBytes found = std::get<WriteOp::Preparing>(op.stage).found.record;
  if (found == nullptr) {
    op.floor_before_read = replica_.holdings().mint_floor();
    return ReadBeforeWrite(turn, id, op, /*needed=*/true);
  }
  if (absl::Status status = CheckCanChange(op, record, std::max(op.floor_before_read, record.seen.Max()));
      !status.ok())
    return FailWrite(turn, id, std::move(status));
  replica_.NoticeOwnDots(row.latest, found);
  PutCall& put = *op.put();
  const size_t siblings_before = record.versions.size();
  const bool replaced = std::get<WriteOp::Preparing>(op.stage).recall.replaced && record.tombstone();
  if (!replaced)
    ApplyRestored(record,
                  {.write_id = put.write_id,
                   .retried = put.retry,
                   .expires_ms = op.expires_ms.value_or(0),
                   .value = std::move(put.value)},
                  op.floor_before_read, clock_.Ms(turn.now), op.keyspace->conflict);
  const Version* const restored = FindWrite(record, put.write_id);
  if (restored == nullptr) op.expires_ms.reset();
  StoreChanged(turn, id, op, row, record, siblings_before,
               restored ? ContextAfterWrite(record, restored->dot, nullptr) : CausalContext{});
}

// Unless the record has grown beyond a limit.
void Coordinator::StoreChanged(const Turn& turn, OpId id, WriteOp& op, RowTable::Entry& row,
                               const Record& record, size_t siblings_before, const CausalContext& after) {
  const size_t bytes_before = row.latest ? row.latest->size() : 0;
  const size_t siblings = record.versions.size();
  if (siblings > limits_.siblings && siblings > siblings_before) {
    return FailWrite(turn, id, rules::TooManySiblings(siblings_before));
  }
  auto bytes = std::make_shared<const std::string>(EncodeRecord(record));
  if (bytes->size() > limits_.record_bytes && bytes->size() > bytes_before) {
    return FailWrite(turn, id, rules::RecordTooLarge(bytes->size()));
  }
  if (op.own_key != op.row_key && !replica_.HintFits(turn, op.own_key, row, bytes)) {
    return FailWrite(
        turn, id,
        absl::ResourceExhaustedError(
            "no replica of the key can be reached, and the fallback node has no room for more hints "
            "(limits.hint_bytes, or its disk); nothing was changed. Start the nodes that are down"));
  }
  Store(turn, id, op, row, std::move(bytes), EncodeContext(after, op.keyspace->id, op.key()));
}

}  // namespace gyre
