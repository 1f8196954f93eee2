// Scans and ranges: from the call to one page, merged from R replicas.
#include <utility>

#include "server/core/coordinator/coordinator.h"
#include "server/core/coordinator/coordinator_ops.h"
#include "server/core/coordinator/scan_plan.h"
#include "storage/format/context_codec.h"
#include "storage/format/row_key.h"

namespace gyre {
namespace {

constexpr Micros kPageLate = Millis(100);  // of a scan: so late is one of which the disk or the node is ill

uint32_t RowsWanted(const ScanCall& call) { return call.limit == 0 ? ScanCall::kRowsMax : call.limit; }

// What a client sees of `merged`.
absl::StatusOr<ScanResult> ResultOfScan(const ScanCall& call, const KeyspaceSpec& keyspace,
                                        const ScanMerge::Merged& merged, uint64_t now_ms) {
  ScanResult page = {.next_cursor = merged.covered_to};
  for (const Row& row : merged.rows) {
    RowKeyParts parts;
    if (!ParseRowKey(row.row_key, parts) || !parts.key.starts_with(call.prefix)) continue;
    if (parts.token != keyspace.partition.TokenOf(parts.key).value) continue;  // no get would find it
    absl::StatusOr<Record> record = DecodeRecord(*row.record);
    if (record.ok() && keyspace.linearizable()) record = ShownRecord(*record);
    if (!record.ok()) return record.status();
    std::vector<ReadValue> values = TakeValues(*record, now_ms, call.keys_only);
    if (merged.unsettled.contains(row.row_key)) {
      page.rows.push_back({.key = std::string(parts.key), .unsettled = true});
    } else {
      if (values.empty()) continue;  // deleted or expired
      page.rows.push_back({std::string(parts.key), std::move(values),
                           EncodeContext({.seen = record->seen}, keyspace.id, std::string(parts.key))});
    }
    if (page.rows.size() == RowsWanted(call) && &row != &merged.rows.back()) {
      page.next_cursor = row.row_key;
      break;
    }
  }
  return page;
}

}  // namespace

void Coordinator::BeginScan(const Turn& turn, Origin origin, ScanCall call, Micros deadline, bool wide) {
  const absl::StatusOr<const KeyspaceSpec*> found = FindKeyspace(*turn.view(), call.keyspace);
  if (!found.ok()) return Fail(turn, origin, found.status());
  const KeyspaceSpec& keyspace = **found;
  origin.keyspace = keyspace.id;
  if (absl::Status status = CheckMajority(keyspace, call.r); !status.ok())
    return Fail(turn, origin, std::move(status));
  const KeyspaceSpec& read = AsRead(turn, keyspace);
  absl::StatusOr<ScanPlan> plan = PlanScan(call, read, turn.reads(), ranges_);
  if (!plan.ok()) return Fail(turn, origin, plan.status());
  const absl::StatusOr<int> need = NeededReplicas("r", call.r, keyspace.r, read, plan->replicas.size());
  if (!need.ok()) return Fail(turn, origin, need.status());
  if (plan->page.after >= plan->page.end) return Reply(turn, origin, {.result = ScanResult{}});
  plan->page.rows_max = wide ? ScanCall::kRowsMax : RowsWanted(call);
  plan->page.bytes_max = peer::FetchPage::kBytesMax;
  if (keyspace.linearizable()) plan->page.without_values = false;  // they say whether the key is there
  plan->page.tells_contested = call.mark_unsettled && keyspace.linearizable();
  const OpId id = origin.op = next_op_++;
  ScanOp& op = Add(id,
                   ScanOp{.origin = origin,
                          .view = turn.view(),
                          .keyspace = &keyspace,
                          .call = std::move(call),
                          .deadline = deadline,
                          .next_range = std::move(plan->next_range),
                          .merge = ScanMerge(plan->replicas, *need, std::move(plan->page)),
                          .held = HeldBytes(&answer_bytes_),
                          .known_cut = replica_.cuts().highest},
                   deadline);
  AlarmAt(turn.now.steady + kPageLate, id);
  op.merge.Start(turn, id);
  SettleScan(turn, id, op);
}

void Coordinator::SettleScan(const Turn& turn, OpId id, ScanOp& op) {
  const Fanout& fanout = op.merge.fanout();
  if (fanout.verdict() == Verdict::kLost) return FailLost(turn, id, op.origin, fanout);
  if (fanout.verdict() == Verdict::kPending) return;
  // As in Gather::MustAskAgain: a tombstone may have come and gone between two of the pages.
  if (const auto [lowest, highest] = op.merge.cuts(); highest > std::max(lowest, op.known_cut))
    return AskAgain(turn, id, highest);
  absl::StatusOr<ScanMerge::Merged> merged = op.merge.Take(op.keyspace->conflict);
  // During a rebalance a row is decided only by a majority in each layout, and the page was read in one.
  if (merged.ok() && op.merge.page().tells_contested && turn.layouts.moving()) {
    for (const Row& row : merged->rows) merged->unsettled.insert(row.row_key);
  }
  const uint64_t now_ms = op.keyspace->linearizable() ? proposer_.NowMs(turn) : clock_.Ms(turn.now);
  absl::StatusOr<ScanResult> page =
      merged.ok() ? ResultOfScan(op.call, *op.keyspace, *merged, now_ms) : merged.status();
  const bool narrow = op.merge.page().of_partition && op.merge.page().rows_max < ScanCall::kRowsMax;
  if (!page.ok()) {
    Fail(turn, op.origin, page.status());
  } else if (narrow && page->rows.empty() && !page->next_cursor.empty()) {
    // Tombstones only, as at the head of a queue: who wants one row is not sent past them one by one.
    op.call.cursor = std::move(page->next_cursor);
    BeginScan(turn, op.origin, std::move(op.call), op.deadline, /*wide=*/true);
  } else {
    if (page->next_cursor.empty()) page->next_cursor = std::move(op.next_range);
    Reply(turn, op.origin, {.result = *std::move(page)});
  }
  ops_.erase(id);
}

}  // namespace gyre
