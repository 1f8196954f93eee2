// Scans and ranges: from the call to one page, merged from R replicas.
#include <utility>

#include "server/core/coordinator/call_checks.h"
#include "server/core/coordinator/call_errors.h"
#include "server/core/coordinator/coordinator.h"
#include "server/core/coordinator/scan_plan.h"
#include "server/core/coordinator/sloppy_quorum.h"
#include "storage/format/context_codec.h"
#include "storage/format/row_key.h"

namespace gyre {
namespace {

constexpr Micros kPageLate = Millis(100);  // of a scan: so late is one of which the disk or the node is ill

}  // namespace

void Coordinator::BeginScan(const Turn& turn, Origin origin, ScanCall call, Micros deadline, bool wide) {
  const absl::StatusOr<const KeyspaceSpec*> found = FindKeyspace(*turn.view(), call.keyspace);
  if (!found.ok()) return Fail(turn, origin, found.status());
  origin.keyspace = (*found)->id;
  if (absl::Status status = CheckMajority(**found, call.r); !status.ok())
    return Fail(turn, origin, std::move(status));
  ScanPage page(call, turn.now.steady, deadline);
  ReadRanges(turn,
             {.origin = origin,
              .view = turn.view(),
              .keyspace = *found,
              .call = std::move(call),
              .deadline = deadline,
              .page = std::move(page),
              .held = HeldBytes(&answer_bytes_)},
             wide);
}

// From the call's cursor on, as a new operation. Its ranges are asked under its number and the following
// ones.
void Coordinator::ReadRanges(const Turn& turn, ScanOp next, bool wide) {
  const KeyspaceSpec& keyspace = *next.keyspace;
  const KeyspaceSpec& read = AsRead(turn, keyspace);
  const std::string_view region = next.origin.region(turn);
  if (!KnowsGroup(turn, keyspace, region)) return Fail(turn, next.origin, GroupIsUnknown());
  ScanCall call = next.call;
  do {
    absl::StatusOr<ScanPlan> plan = PlanScan(call, read, turn.reads(), region, ranges_);
    if (!plan.ok()) return Fail(turn, next.origin, plan.status());
    const absl::StatusOr<int> need =
        NeededReplicas("r", call.r, keyspace.r, read, plan->replicas.size(), region);
    if (!need.ok()) return Fail(turn, next.origin, need.status());
    if (plan->page.after >= plan->page.end) break;
    next.page.Limit(plan->page);
    if (wide) plan->page.rows_max = ScanCall::kRowsMax;
    if (keyspace.linearizable()) plan->page.without_values = false;  // they say whether the key is there
    plan->page.tells_contested = call.mark_unsettled && keyspace.linearizable();
    call.cursor = plan->next_range;
    next.ranges.push_back({next_op_++, ScanMerge(plan->replicas, *need, std::move(plan->page)), call.cursor});
  } while (!call.cursor.empty() && next.ranges.size() < next.page.NextRanges());
  if (next.ranges.empty()) return Reply(turn, next.origin, {.result = std::move(next.page.result())});

  const OpId id = next.origin.op = next.ranges.front().op;
  const Micros end = next.page.begun() ? next.page.due_at() : next.deadline;
  next.known_cut = replica_.cuts().highest;
  ScanOp& op = Add(id, std::move(next), end);
  AlarmAt(turn.now.steady + kPageLate, id);
  for (ScanOp::Range& range : op.ranges) range.merge.Start(turn, range.op);
  SettleScan(turn, id, op);
}

void Coordinator::FetchPageReply(const Turn& turn, NodeId from, OpId asked, peer::FetchPageReply reply) {
  if (auto* const page = Find<PutPageOp>(asked)) return OtherProbed(turn, from, asked, *page, reply);
  OpId id = asked;
  while (asked - id < ScanPage::kRangesAtOnceMax && FindAny(id) == nullptr) --id;
  ScanOp* const op = Find<ScanOp>(id);
  if (op == nullptr) return;
  const auto range = std::ranges::find(op->ranges, asked, &ScanOp::Range::op);
  if (range == op->ranges.end()) return;
  size_t bytes = 0;
  for (const Row& row : reply.rows) bytes += row.row_key.size() + row.record->size();
  if (op->page.begun()) {
    // Reading ahead must not take the memory that other calls need.
    if (reply.code == kWrongLayout || !op->held.Take(bytes, limits_.answer_bytes / 4))
      return EndScan(turn, id, *op);
  } else {
    if (reply.code == kWrongLayout || op->behind) return BeginAnewSoon(turn, id, *op);
    if (!Hold(turn, id, *op, bytes)) return;
  }
  range->merge.Answer(turn, asked, from, std::move(reply));
  SettleScan(turn, id, *op);
}

// Only the first range can fail the call. Trouble with a later one ends the page, and the next call meets it.
void Coordinator::SettleScan(const Turn& turn, OpId id, ScanOp& op) {
  for (; !op.ranges.empty() && !op.page.full(); op.ranges.erase(op.ranges.begin())) {
    const ScanMerge& merge = op.ranges.front().merge;
    if (merge.fanout().verdict() == Verdict::kPending) return;
    if (merge.fanout().verdict() == Verdict::kLost)
      return op.page.begun() ? EndScan(turn, id, op) : FailLost(turn, id, op.origin, merge.fanout());
    // As in Gather::MustAskAgain: a tombstone may have come and gone between two of the pages.
    if (const auto [lowest, highest] = merge.cuts(); highest > std::max(lowest, op.known_cut))
      return op.page.begun() ? EndScan(turn, id, op) : AskAgain(turn, id, highest);
    if (absl::Status status = TakeRange(turn, op); !status.ok())
      return EndScan(turn, id, op, std::move(status));

    op.call.cursor = op.page.result().next_cursor;
    const bool narrow = merge.page().of_partition && merge.page().rows_max < ScanCall::kRowsMax;
    if (narrow && op.page.result().rows.empty() && !op.call.cursor.empty()) {
      // Tombstones only, as at the head of a queue: who wants one row is not sent past them one by one.
      BeginScan(turn, op.origin, std::move(op.call), op.deadline, /*wide=*/true);
      ops_.erase(id);
      return;
    }
  }
  if (op.page.full() || turn.now.steady >= op.page.due_at() || draining_ || op.view != turn.view())
    return EndScan(turn, id, op);
  ReadRanges(turn, std::move(op), /*wide=*/false);
  ops_.erase(id);
}

absl::Status Coordinator::TakeRange(const Turn& turn, ScanOp& op) {
  ScanOp::Range& range = op.ranges.front();
  absl::StatusOr<ScanMerge::Merged> merged = range.merge.Take(op.keyspace->conflict);
  if (!merged.ok()) return merged.status();
  // During a rebalance a row is decided only by a majority in each layout, and the page was read in one.
  if (range.merge.page().tells_contested && turn.layouts.moving()) {
    for (const Row& row : merged->rows) merged->unsettled.insert(row.row_key);
  }
  const uint64_t now_ms = op.keyspace->linearizable() ? proposer_.NowMs(turn) : clock_.Ms(turn.now);
  return op.page.Add(op.call, *op.keyspace, *merged, range.next_range, now_ms);
}

// With the page if it has begun, and otherwise with `failure`.
void Coordinator::EndScan(const Turn& turn, OpId id, ScanOp& op, absl::Status failure) {
  assert(op.page.begun() || !failure.ok());
  if (op.page.begun()) {
    Reply(turn, op.origin, {.result = std::move(op.page.result())});
  } else {
    Fail(turn, op.origin, std::move(failure));
  }
  ops_.erase(id);
}

void Coordinator::OnTimer(const Turn& turn, OpId id, ScanOp& op) {
  if (turn.now.steady >= (op.page.begun() ? op.page.due_at() : op.deadline))
    return EndScan(turn, id, op, ReadTimedOut(op.ranges.front().merge.fanout().quorum()));
  if (op.behind) return BeginAnew(turn, id);
  for (ScanOp::Range& range : op.ranges) {
    if (range.merge.fanout().verdict() == Verdict::kPending) range.merge.AskNext(turn, range.op);
  }
}

}  // namespace gyre
