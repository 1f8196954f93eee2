// Gets: from the call to the merged answer, and the repair that it owes to stale replicas.
#include <algorithm>
#include <limits>
#include <utility>

#include "server/core/coordinator/acks.h"
#include "server/core/coordinator/call_checks.h"
#include "server/core/coordinator/call_errors.h"
#include "server/core/coordinator/coordinator.h"
#include "server/core/coordinator/record_values.h"
#include "server/core/coordinator/sloppy_quorum.h"
#include "server/core/message/far_replicas.h"
#include "storage/format/context_codec.h"
#include "storage/format/row_key.h"

namespace gyre {
namespace {

// Whether a merge of answers has seen all that `floor` has. What the cut passed is known to all, though no
// record may say so any more.
bool HasSeen(const VersionVector& seen, uint64_t cut, const VersionVector& floor) {
  return std::ranges::all_of(floor.entries(), [&](const VersionVector::Entry& entry) {
    return entry.counter <= cut || seen.Covers(Dot{entry.actor, entry.counter});
  });
}

}  // namespace

void Coordinator::BeginRead(const Turn& turn, Origin origin, GetCall call, Micros deadline) {
  const absl::StatusOr<const KeyspaceSpec*> keyspace = FindKeyspace(*turn.view(), call.keyspace);
  if (!keyspace.ok()) return Fail(turn, origin, keyspace.status());
  origin.keyspace = (*keyspace)->id;
  if ((*keyspace)->linearizable()) {  // its answer has seen all that any context has
    call.contexts.clear();
    return BeginRegister(turn, origin, **keyspace, std::move(call), deadline);
  }
  if (absl::Status status = CheckKey(call.key); !status.ok()) return Fail(turn, origin, std::move(status));
  const Token token = (*keyspace)->partition.TokenOf(call.key);
  const std::string_view region = origin.region(turn);
  if (!KnowsGroup(turn, **keyspace, region)) return Fail(turn, origin, GroupIsUnknown());
  const ReplicaSet replicas = ReadersOf(turn, **keyspace, token, call.strict, region);
  const absl::StatusOr<int> need =
      NeededReplicas("r", call.r, (*keyspace)->r, AsRead(turn, **keyspace), replicas.size(), region);
  if (!need.ok()) return Fail(turn, origin, need.status());
  if (call.contexts.size() > GetCall::kContextsMax) {
    return Fail(
        turn, origin,
        absl::InvalidArgumentError("contexts are " + std::to_string(call.contexts.size()) +
                                   "; there may be at most " + std::to_string(GetCall::kContextsMax)));
  }
  VersionVector floor;
  for (const std::string& encoded : call.contexts) {
    const absl::StatusOr<CausalContext> context = DecodeContext(encoded, (*keyspace)->id, call.key);
    if (!context.ok()) return Fail(turn, origin, context.status());
    floor.Join(context->seen);
    if (context->own) floor.Add(context->own->dot);
  }
  const OpId id = origin.op = next_op_++;
  std::string row_key = MakeRowKey((*keyspace)->id, token.value, call.key);
  LatencyQuantile& latency = LatencyOf(turn, replicas, *need);
  // Most end before their hedge: only that sets the alarm of the deadline.
  const Micros alarm =
      *need < replicas.size() ? std::min(turn.now.steady + latency.p95(), deadline) : deadline;
  ReadOp& op = Add(id,
                   ReadOp{.origin = origin,
                          .view = turn.view(),
                          .keyspace = *keyspace,
                          .call = std::move(call),
                          .gather = Gather(replicas, *need, std::move(row_key)),
                          .started = turn.now.steady,
                          .latency = &latency,
                          .deadline = deadline,
                          .floor = std::move(floor),
                          .held = HeldBytes(&answer_bytes_)},
                   alarm);
  op.gather.Start(turn, id, replica_.cuts());
  SettleRead(turn, id, op);
}

// With one estimate for both, local reads would hedge too late, or global ones always.
LatencyQuantile& Coordinator::LatencyOf(const Turn& turn, const ReplicaSet& readers, int need) {
  const bool crosses = turn.spans_regions() && NeedsFarReplicas(turn, readers, Quorum(readers.size(), need));
  return crosses ? far_fetch_latency_ : fetch_latency_;
}

// Counts an answer that `op` is to hold. False where there is no room for it: then the operation has ended,
// and let go of what it held. More than one answer fits always.
template <typename AnyOp>
bool Coordinator::Hold(const Turn& turn, OpId id, AnyOp& op, size_t bytes) {
  if (op.held.Take(bytes, limits_.answer_bytes)) return true;
  Fail(turn, op.origin,
       absl::ResourceExhaustedError("this node holds " + std::to_string(answer_bytes_ >> 20) +
                                    " MiB of rows for gets and scans that wait for more replicas, its limit; "
                                    "read fewer large values at a time"));
  ops_.erase(id);
  return false;
}
template bool Coordinator::Hold(const Turn&, OpId, ReadOp&, size_t);
template bool Coordinator::Hold(const Turn&, OpId, ScanOp&, size_t);

// Too many replicas cannot answer. `origin` is copied: its operation ends here.
void Coordinator::FailLost(const Turn& turn, OpId id, Origin origin, const Fanout& fanout) {
  const int need = fanout.quorum().need();
  Fail(turn, origin,
       WithAcks(absl::UnavailableError(DescribeMissing(turn, fanout.replicas(), need)),
                {fanout.quorum().acks(), need}));
  ops_.erase(id);
}

void Coordinator::SettleRead(const Turn& turn, OpId id, ReadOp& op) {
  const Fanout& fanout = op.gather.fanout();
  if (fanout.verdict() == Verdict::kLost && op.refused_for_room) {
    Fail(turn, op.origin,
         absl::ResourceExhaustedError(
             "the replicas' send queues to this node are full; read fewer large values at a time"));
    ops_.erase(id);
    return;
  }
  if (fanout.verdict() == Verdict::kLost) return FailLost(turn, id, op.origin, fanout);
  if (fanout.verdict() == Verdict::kPending || (op.replied && fanout.waiting())) return;
  if (!op.replied && op.gather.MustAskAgain()) return AskAgain(turn, id, op.gather.highest_cut());
  const absl::StatusOr<CutRecord> merged = op.gather.Merged(op.keyspace->conflict);
  if (!op.replied) {
    Record record;
    absl::Status status = merged.status();
    if (status.ok() && merged->record != nullptr) {
      absl::StatusOr<Record> decoded = DecodeRecord(*merged->record);
      status = decoded.status();
      if (decoded.ok()) record = *std::move(decoded);
    }
    if (status.ok() && !HasSeen(record.seen, op.gather.highest_cut(), op.floor)) {
      // The replicas that answered are behind what the caller has seen: the others are asked, too.
      if (!fanout.waiting()) op.gather.AskNext(turn, id);
      if (fanout.waiting()) return;
      status = NotSeenYet();
    }
    op.replied = true;
    op.held.Clear();  // what is kept for late answers has a limit of its own
    if (status.ok()) {
      Reply(turn, op.origin,
            {.result = GetResult{TakeValues(record, clock_.Ms(turn.now), false),
                                 EncodeContext(ContextOf(record), op.keyspace->id, op.call.key)}});
    } else {
      Fail(turn, op.origin, std::move(status));
    }
  }
  if (!fanout.waiting() || draining_) return EndRead(turn, id, merged);
  op.kept = op.gather.bytes();
  Linger(turn, id, *op.kept);
}

// Every full replica has seen all deletes up to `cut` by now. So an old value in the next answers is a live
// one.
void Coordinator::AskAgain(const Turn& turn, OpId id, uint64_t cut) {
  replica_.holdings().SomeMemberHolds(cut);
  BeginAnew(turn, id);
}

void Coordinator::EndRead(const Turn& turn, OpId id, const absl::StatusOr<CutRecord>& merged) {
  const ReadOp& op = *Find<ReadOp>(id);
  Repair(turn, op, merged);
  if (op.kept) Forget(*op.kept);
  ops_.erase(id);
}

// A put without a ticket: stale replicas get what the merge of all answers produced.
void Coordinator::Repair(const Turn& turn, const ReadOp& op, const absl::StatusOr<CutRecord>& merged) const {
  if (!merged.ok() || merged->record == nullptr) return;
  for (const NodeId node : op.gather.Stale(merged->record)) {
    turn.Send(
        node, 0,
        peer::StoreRow{
            .row_key = op.gather.row_key(), .record = merged->record, .cut = merged->cut, .repair = true});
  }
}

}  // namespace gyre
