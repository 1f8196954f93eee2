// The read before a write, and what a retry concludes from it.
#include <algorithm>
#include <utility>

#include "server/core/coordinator/acks.h"
#include "server/core/coordinator/call_errors.h"
#include "server/core/coordinator/coordinator.h"
#include "server/core/coordinator/sloppy_quorum.h"
#include "server/core/replica/restored.h"
#include "storage/format/context_codec.h"

namespace gyre {
namespace {

absl::Status CheckRegionsRead(const WriteOp& op) {
  const auto& reading = std::get<WriteOp::Reading>(op.stage);
  const KeyspaceSpec* const keyspace = op.restores ? reading.view->Keyspace(op.keyspace->id) : nullptr;
  if (keyspace == nullptr) return absl::OkStatus();
  const Fanout& fanout = reading.gather->fanout();
  const auto region = UnreadRegion(*reading.view, *keyspace, fanout.replicas().ids(), fanout.quorum());
  if (!region) return absl::OkStatus();
  return WithAcks(
      absl::UnavailableError("a restore must not replace newer values, and too few replicas in region " +
                             std::string(*region) +
                             " can be read to rule that out; nothing was changed. "
                             "Try again when they are back, or give them up"),
      {0, op.need.need});
}

}  // namespace

// A put without a context replaces what its coordinator holds, and around a restart that may be too little.
bool Coordinator::MayLackLastWrite(const WriteOp& op) const {
  return restarts_.Unsettles(op.replicas) && !op.context && op.own_key == op.row_key &&
         op.keyspace->conflict == ConflictRule::kSiblings;
}

// B has stamped `milk` an hour ahead, and A has missed it. If A stamped the later `tea` by its clock, `milk`
// would win. So while any write may be ahead of A's time, A reads the key first, and stamps above what it
// finds.
bool Coordinator::MayLoseByTime(const Turn& turn, const WriteOp& op, const Record& own) const {
  if (op.keyspace->conflict != ConflictRule::kLastWriteWins || op.own_key != op.row_key) return false;
  const uint64_t newest =
      std::max({replica_.clock().newest(), replica_.holdings().mint_floor(), own.seen.Max()});
  const bool may_be_behind = step_filter_.step_ms() > 0 || !clock_.checked();
  return may_be_behind || newest > CounterOfMillis(turn.time_ms + limits_.drift_ms);
}

// A read that is not `needed` must not make the write fail: with W = 1 it goes on without any peer.
void Coordinator::ReadBeforeWrite(const Turn& turn, OpId id, WriteOp& op, bool needed) {
  const std::string_view region = op.origin.region(turn);
  const KeyspaceSpec& keyspace = AsRead(turn, *op.keyspace);
  const ReplicaSet readers = op.restores ? ReplicaSet::Of(*turn.reads(), keyspace, op.token)
                                         : ReadersOf(turn, *op.keyspace, op.token, op.strict, region);
  const int need = op.restores ? ReadersBeforeRestore(turn.reads()->ReplicationOf(keyspace).GroupOf(region))
                               : Majority(readers.size());
  WriteOp::Reading reading = {std::make_unique<Gather>(readers, need, op.row_key,
                                                       op.is_retry() ? op.put()->write_id : WriteId{},
                                                       op.keyspace->conflict == ConflictRule::kSiblings)};
  if (op.restores) reading.view = turn.reads();
  if (!needed) {
    reading.optional_until =
        turn.now.steady + std::min(Seconds(1), Micros{(op.deadline - turn.now.steady).value / 4});
    AlarmAt(*reading.optional_until, id);
  }
  reading.gather->Start(turn, id, replica_.cuts());
  for (int i = 0; op.restores && i < readers.size(); ++i) reading.gather->AskNext(turn, id);
  op.stage = std::move(reading);
  AlarmAt(turn.now.steady + LatencyOf(turn, readers, need).p95(), id);
  SettleGather(turn, id, op);
}

void Coordinator::SettleGather(const Turn& turn, OpId id, WriteOp& op) {
  const Gather& gather = *std::get<WriteOp::Reading>(op.stage).gather;
  const Fanout& fanout = gather.fanout();
  if (fanout.verdict() == Verdict::kPending) return;
  if (fanout.verdict() == Verdict::kLost) {
    if (std::get<WriteOp::Reading>(op.stage).optional_until) return WriteWithoutRead(turn, id, op);
    const int need = fanout.quorum().need();
    return FailWrite(turn, id,
                     WithAcks(absl::UnavailableError("the read before the write failed: " +
                                                     DescribeMissing(turn, fanout.replicas(), need) +
                                                     "; nothing was changed"),
                              {fanout.quorum().acks(), need}));
  }
  if (op.restores && fanout.waiting()) return;  // A write with W = 1 may be on any replica.
  if (absl::Status status = CheckRegionsRead(op); !status.ok()) return FailWrite(turn, id, std::move(status));
  if (gather.MustAskAgain()) return AskAgain(turn, id, gather.highest_cut());
  absl::StatusOr<CutRecord> found = gather.Merged(op.keyspace->conflict);
  if (!found.ok()) return FailWrite(turn, id, found.status());
  if (found->record == nullptr) found->record = EmptyRecord();
  if (op.put() == nullptr && !op.context) {
    absl::StatusOr<Record> seen = DecodeRecord(*found->record);
    if (!seen.ok()) return FailWrite(turn, id, seen.status());
    op.context = CausalContext{.seen = std::move(seen->seen)};
  }
  op.stage = WriteOp::Preparing{*std::move(found), gather.recall()};
  Resume(turn, id);
}

void Coordinator::WriteWithoutRead(const Turn& turn, OpId id, WriteOp& op) {
  op.stage = WriteOp::Preparing{{EmptyRecord()}, {}};
  Resume(turn, id);
}

// For a retry whose value the quorum does not hold: either no attempt has arrived, or the value was replaced.
// False: it may be applied. That includes one which the record names as superseded, for it stays dead.
bool Coordinator::EndsAsRetry(const Turn& turn, OpId id, WriteOp& op, RowTable::Entry& row,
                              const RecordBytes& base, Record& record) {
  Gather::Recall recall = std::get<WriteOp::Preparing>(op.stage).recall;
  if (recall.held) {  // one replica has the value, and another the write that replaced it
    recall.replaced = true;
    if (op.keyspace->conflict == ConflictRule::kSiblings)
      NoteSuperseded(record, {*recall.held, op.put()->write_id});
  }
  if (std::ranges::count(record.superseded, op.put()->write_id, &SupersededWrite::write_id) > 0) return false;
  if (recall.replaced && op.keyspace->conflict == ConflictRule::kLastWriteWins && !record.empty()) {
    op.expires_ms.reset();
    Store(turn, id, op, row, base, EncodeContext(ContextOf(record), op.keyspace->id, op.key()));
    return true;
  }
  const uint64_t now_ms = clock_.Ms(turn.now);
  const uint64_t age_ms = op.put()->stamp_ms == 0 ? 0 : now_ms - std::min(now_ms, op.put()->stamp_ms);
  if (!recall.replaced && age_ms <= recall.memory_ms) return false;
  FailWrite(turn, id,
            absl::UnknownError(
                "outcome unknown: the first attempt of this put was " + std::to_string(age_ms / 1000) +
                " s ago by its stamp, and the replicas no longer know what became of it. This attempt "
                "changed nothing. Read the key, and if need be put it again under a new write id"));
  return true;
}

// What a retry without a context may replace. A dot is at or above its coordinator's clock. So a value whose
// dot is over a drift older than the put was written before the put began.
CausalContext Coordinator::ContextOfRetry(const Turn& turn, const PutCall& put, const Record& record) const {
  CausalContext context;
  const uint64_t drift_ms = limits_.drift_ms;
  if (put.begun_ms <= drift_ms || put.begun_ms > clock_.Ms(turn.now) + drift_ms) return context;
  const uint64_t before = CounterOfMillis(put.begun_ms - drift_ms) - 1;
  for (const VersionVector::Entry& each : record.seen.entries())
    context.seen.Add({each.actor, std::min(each.counter, before)});
  return context;
}

}  // namespace gyre
