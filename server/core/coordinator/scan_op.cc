// A scan or range query, from the call to one page.
#include "server/core/coordinator/scan_op.h"

#include <algorithm>
#include <cassert>
#include <utility>

#include "server/core/coordinator/call_checks.h"
#include "server/core/coordinator/call_errors.h"
#include "server/core/coordinator/scan_plan.h"
#include "server/core/coordinator/settle_op.h"
#include "server/core/coordinator/sloppy_quorum.h"

namespace gyre {
namespace {

constexpr Duration kScanHedgeDelay = Millis(100);  // A healthy replica reads a page much faster.

// A page that already has a range is sent when it is due, well before the call's deadline.
Instant DeadlineOfBatch(const ScanOp::Progress& scan) {
  return scan.page.begun() ? scan.page.due_at() : scan.deadline;
}

// A page of a partition held only tombstones, as the head of a queue does. Each further page is four times as
// large, so a long run of them takes few round trips, and a short one fetches little beyond its end. Returns
// 0 after the largest page: the call then ends without rows, and the client continues.
uint32_t NextSkipBytes(const peer::FetchPage& last) {
  constexpr uint32_t kFirstBytes = 4 << 10;
  if (!last.of_partition) return 0;
  if (last.rows_max < ScanCall::kRowsMax) return kFirstBytes;
  return last.bytes_max < peer::FetchPage::kBytesMax ? 4 * last.bytes_max : 0;
}

bool HasUnsettledRows(ScanPage& page) {
  return std::ranges::any_of(page.result().rows, [](const ScanRow& row) { return row.values.empty(); });
}

}  // namespace

void ScanOp::Begin(const Turn& turn, OpEnv& env, Origin origin, ScanCall&& call, Instant deadline,
                   uint32_t skip_bytes) {
  const absl::StatusOr<const KeyspaceSpec*> found = FindKeyspace(*turn.view(), call.keyspace);
  if (!found.ok()) return env.replies.Fail(turn, origin, found.status());
  origin.keyspace = (*found)->id;
  ScanPage page(call, turn.now.steady, deadline);
  BeginBatch(turn, env, origin,
             {turn.view(), *found, std::move(call), deadline, std::move(page), HeldBytes(&env.answer_bytes)},
             skip_bytes);
}

void ScanOp::BeginBatch(const Turn& turn, OpEnv& env, const Origin& origin, Progress&& scan,
                        uint32_t skip_bytes) {
  const KeyspaceSpec& keyspace = *scan.keyspace;
  const KeyspaceSpec& read = AsRead(turn, keyspace);
  const std::string_view region = origin.region(turn);
  if (!KnowsGroup(turn, keyspace, region)) return env.replies.Fail(turn, origin, GroupIsUnknown());
  std::vector<Range> ranges;
  ScanCall call = scan.call;
  do {
    absl::StatusOr<ScanPlan> plan = PlanScan(call, read, turn.reads(), region, env.scan_ranges);
    if (!plan.ok()) return env.replies.Fail(turn, origin, plan.status());
    const absl::StatusOr<int> need =
        NeededReplicas("r", call.r, keyspace.r, read, plan->replicas.size(), region);
    if (!need.ok()) return env.replies.Fail(turn, origin, need.status());
    if (plan->page.after >= plan->page.end) break;
    scan.page.Limit(plan->page);
    if (skip_bytes != 0) {
      plan->page.rows_max = ScanCall::kRowsMax;
      plan->page.bytes_max = skip_bytes;
    }
    // Only the stored value of a linearizable key says whether the key exists.
    if (keyspace.linearizable()) plan->page.without_values = false;
    const bool asks_minority = call.r && *need < Majority(plan->replicas.size());
    plan->page.tells_contested = keyspace.linearizable() && !call.allow_unsettled && !asks_minority;
    call.cursor = plan->next_range;
    ranges.push_back({env.ops.NewId(), ScanMerge(plan->replicas, *need, std::move(plan->page)), call.cursor});
  } while (!call.cursor.empty() && ranges.size() < scan.page.NextRanges());
  if (ranges.empty()) return SettleOp::Begin(turn, env, origin, std::move(scan));

  const OpId id = ranges.front().id;
  const Instant deadline = DeadlineOfBatch(scan);
  ScanOp& op = env.ops.Add<ScanOp>(id, deadline, env, origin, std::move(scan), std::move(ranges));
  op.SetAlarm(turn.now.steady + kScanHedgeDelay);
  for (Range& range : op.ranges_) {
    if (keyspace.sloppy()) range.merge.fanout().AllowExtension(turn.now.steady, op.scan_.deadline);
    range.merge.Start(turn, range.id);
  }
  op.AddFinishedRanges(turn);
}

ScanOp::ScanOp(OpId id, OpEnv& env, const Origin& origin, Progress&& scan, std::vector<Range>&& ranges)
    : CallOp(id, env, origin),
      scan_(std::move(scan)),
      ranges_(std::move(ranges)),
      known_cut_(env.replica.cuts().highest) {
  assert(ranges_.back().id - id < ScanPage::kRangesAtOnceMax);
}

void ScanOp::OnFetchPageReply(const Turn& turn, NodeId from, OpId asked, peer::FetchPageReply&& reply) {
  const auto range = std::ranges::find(ranges_, asked, &Range::id);
  if (range == ranges_.end() || awaiting_restart_) return;
  if (reply.code == kWrongLayout) {
    if (scan_.page.begun()) return SendPage(turn);
    awaiting_restart_ = true;
    return SetAlarm(turn.now.steady + kLayoutRetryDelay);
  }
  size_t bytes = 0;
  for (const Row& row : reply.rows) bytes += row.row_key.size() + row.record->size();
  // Reading ahead must not take the memory that other calls need.
  const size_t limit = env().limits.answer_bytes / (scan_.page.begun() ? 4 : 1);
  if (!scan_.held.Take(bytes, limit)) return SendPageOrFail(turn, TooManyAnswersHeld(env().answer_bytes));
  range->merge.Answer(turn, asked, from, std::move(reply));
  if (const std::optional<Instant> until = range->merge.fanout().extended_until()) SetAlarm(*until);
  AddFinishedRanges(turn);
}

void ScanOp::AddFinishedRanges(const Turn& turn) {
  assert(!awaiting_restart_);
  ScanPage& page = scan_.page;
  for (; !ranges_.empty() && !page.full(); ranges_.erase(ranges_.begin())) {
    const ScanMerge& merge = ranges_.front().merge;
    const Fanout& fanout = merge.fanout();
    if (fanout.verdict() == Verdict::kPending) return;
    if (fanout.verdict() == Verdict::kLost)
      return SendPageOrFail(turn, ReadLost(turn, fanout.replicas(), fanout.quorum()));
    // A tombstone may have been garbage-collected between two answers; see Gather::MustAskAgain.
    if (const auto [lowest, highest] = merge.cuts(); highest > std::max(lowest, known_cut_)) {
      if (page.begun()) return SendPage(turn);
      env().replica.watermarks().OnReadUnder(highest);
      return Restart(turn);
    }
    if (absl::Status status = AddToPage(turn, ranges_.front()); !status.ok())
      return SendPageOrFail(turn, std::move(status));

    scan_.call.cursor = page.result().next_cursor;
    const bool found_nothing = page.result().rows.empty() && !scan_.call.cursor.empty();
    if (const uint32_t skip_bytes = found_nothing ? NextSkipBytes(merge.page()) : 0) {
      Begin(turn, env(), origin(), std::move(scan_.call), scan_.deadline, skip_bytes);
      return EndWithoutReply();
    }
  }
  if (page.full() || turn.now.steady >= page.due_at() || env().draining || scan_.view != turn.view())
    return SendPage(turn);
  BeginBatch(turn, env(), origin(), std::move(scan_), /*skip_bytes=*/0);
  EndWithoutReply();
}

absl::Status ScanOp::AddToPage(const Turn& turn, Range& range) {
  const KeyspaceSpec& keyspace = *scan_.keyspace;
  absl::StatusOr<ScanMerge::Merged> merged = range.merge.Take(keyspace.conflict);
  if (!merged.ok()) return merged.status();
  // During a rebalance a linearizable row needs a majority in each layout, but the page was read in only one.
  if (range.merge.page().tells_contested && turn.layouts.moving()) {
    for (const Row& row : merged->rows) merged->unsettled.insert(row.row_key);
  }
  const uint64_t now_ms = keyspace.linearizable() ? env().proposer.NowMs(turn) : env().clock.Ms(turn.now);
  return scan_.page.Add(scan_.call, keyspace, *merged, range.next_range, now_ms);
}

void ScanOp::SendPage(const Turn& turn) {
  assert(scan_.page.begun());
  if (HasUnsettledRows(scan_.page)) {
    EndWithoutReply();
    return SettleOp::Begin(turn, env(), origin(), std::move(scan_));
  }
  Reply(turn, {.result = std::move(scan_.page.result())});
  End();
}

void ScanOp::SendPageOrFail(const Turn& turn, absl::Status status) {
  if (scan_.page.begun()) return SendPage(turn);
  Fail(turn, std::move(status));
}

void ScanOp::OnAlarm(const Turn& turn) {
  if (turn.now.steady >= DeadlineOfBatch(scan_))
    return SendPageOrFail(turn, ReadTimedOut(ranges_.front().merge.fanout().quorum()));
  if (awaiting_restart_) return Restart(turn);
  for (Range& range : ranges_) {
    range.merge.fanout().EndExtensionIfDue(turn.now.steady);
    if (range.merge.fanout().verdict() == Verdict::kPending) range.merge.AskNext(turn, range.id);
  }
  AddFinishedRanges(turn);
}

void ScanOp::OnPeerLost(const Turn& turn, NodeId node) {
  if (awaiting_restart_) return;
  for (Range& range : ranges_) range.merge.Lost(turn, range.id, node);
  AddFinishedRanges(turn);
}

void ScanOp::Restart(const Turn& turn) {
  assert(!scan_.page.begun());
  EndWithoutReply();
  Begin(turn, env(), origin(), std::move(scan_.call), scan_.deadline);
}

void ScanOp::Describe(SlowCall& slow) const {
  slow.keyspace = scan_.call.keyspace;
  slow.key = scan_.call.beginning();
}

}  // namespace gyre
