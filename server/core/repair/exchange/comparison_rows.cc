// Anti-entropy, where leaves differ: their rows are compared, and what one side lacks is moved and confirmed.
#include <algorithm>
#include <cassert>
#include <utility>

#include "server/core/repair/exchange/comparison.h"
#include "server/core/repair/exchange/responder.h"
#include "storage/format/row_key.h"

namespace gyre {
namespace {

size_t HashBytes(const std::vector<peer::RowDigest>& rows) {
  size_t bytes = 0;
  for (const peer::RowDigest& row : rows) bytes += row.row_key.size() + 16 + 8;
  return bytes;
}

size_t BytesOfRows(const std::vector<Row>& rows) {
  size_t bytes = 0;
  for (const Row& row : rows) bytes += row.row_key.size() + (row.record ? row.record->size() : 0);
  return bytes;
}

size_t LeavesIn(const UnequalLeaves::Span& span) { return std::max<size_t>(span.leaves.size(), 1); }

size_t BytesWanted(const std::vector<Row>& rows, const peer::CompareRowsReply& reply) {
  size_t bytes = 0;
  for (const Row& row : rows)
    bytes += std::ranges::binary_search(reply.wanted, row.row_key) ? row.record->size() : 0;
  return bytes;
}

// The exclusive bound for an inclusive one. A span begins just after a row, or with the floor of a token,
// which is no row.
std::string KeyBefore(const std::string& begin) {
  return begin.size() > kRowKeyPrefixBytes ? begin.substr(0, begin.size() - 1) : begin;
}

}  // namespace

// As many requests as may be in flight. Large leaves are finished before more are looked at: what is
// repaired stays so, and what was only found is forgotten when the comparison fails.
void RangeComparison::AskRows(const Turn& turn) {
  const size_t most = !newer_.than.is_zero() ? kNewerRequestsMax : kRowRequestsMax;
  const size_t window = std::min(flow_.window, quick_ ? kRowRequestsFirst : most);
  while (!flow_.refused && !flow_.paused_until && requests_.size() < window) {
    if (!unequal_.next_is_block()) {
      if (AskBlocks(turn)) continue;
      if (unequal_.empty() || !large_.empty()) return;
    }
    const size_t leaves = LeavesAllowed(turn);
    if (leaves == 0) return turn.PaceOf(task_.peer).WantMore();
    if (parts_.replica.disk_is_behind()) {
      flow_.paused_until = turn.now.steady + kDiskPause;
    } else {
      UnequalLeaves::Span span = unequal_.Take(leaves);
      peer::FetchPage page = {.after = KeyBefore(span.keys.begin),
                              .end = span.keys.end,
                              .rows_max = ScanCall::kRowsMax,
                              .bytes_max = peer::FetchPage::kBytesMax,
                              .newer_than = newer_.than};
      parts_.replica.ReadPage(turn,
                              {.asked_by = turn.self,
                               .op = Open(turn, {.about = Request::About::kRows, .span = std::move(span)}),
                               .use = PageRequest::Use::kExchange,
                               .page = std::move(page)});
    }
  }
}

// How many more unequal leaves may be in flight; never 0 while none is. Calls that must reach another region
// would queue after their rows.
size_t RangeComparison::LeavesAllowed(const Turn& turn) const {
  if (!IsPaced(turn)) return SIZE_MAX;
  size_t left = 1 + turn.PaceOf(task_.peer).allowance() / (flow_.leaf_bytes + 1);
  for (const auto& [op, request] : requests_) left -= std::min(left, LeavesIn(request.span));
  return left;
}

void RangeComparison::PageRead(const Turn& turn, OpId op, peer::FetchPageReply page) {
  Request* const request = Answered(turn, op, Request::Awaits::kDisk);
  if (request == nullptr) return;
  if (page.code != absl::StatusCode::kOk) return SkipUnreadable(turn, op, turn.self, page.code);
  if (quick_ && (!page.complete || moved_bytes_ > kQuickBytesMax)) return GiveUpAsTooLarge();
  const UnequalLeaves::Span& span = request->span;
  const bool too_many = !page.complete && newer_.than.is_zero();
  if (too_many && span.leaves.size() > 1) {  // one of them may hold a partition
    unequal_.PutBackSingly(span);
    return Close(turn, op);
  }
  if (too_many && span.leaves.size() == 1) {
    large_.push_back({span.keys});
    return Close(turn, op);
  }
  request->covered_to = page.complete ? span.keys.end : page.rows.back().row_key + '\0';
  request->rows = LastingRows(turn, parts_.replica, std::move(page.rows));
  // Rows that no layout gives this node any more say nothing of what they lack.
  request->cut = task_.give_only ? Timestamp() : page.cut;
  peer::CompareRows asked = {.after = KeyBefore(span.keys.begin),
                             .end = request->covered_to,
                             .give_only = task_.give_only,
                             .newer_than = newer_.than,
                             .quick = quick_};
  for (const Row& row : request->rows) {
    // Of two rows that differ, the newer is sent. So with a counter of 0, the peer always sends its own.
    const Timestamp newest = only_takes_ ? Timestamp() : NewestCounter(*row.record);
    asked.rows.push_back({row.row_key, HashRow(row.row_key, *row.record), newest});
  }
  if (quick_ && HashBytes(asked.rows) > kQuickPageBytesMax) return GiveUpAsTooLarge();
  parts_.counters.records_compared += asked.rows.size();
  parts_.counters.hash_bytes += HashBytes(asked.rows);
  request->sent_at = turn.now.steady;
  turn.Send(task_.peer, op, std::move(asked));
}

void RangeComparison::RowsReply(const Turn& turn, NodeId from, OpId op, const peer::CompareRowsReply& reply) {
  Request* const request = AnsweredBy(turn, from, op, /*about_rows=*/true);
  if (request == nullptr) return;
  if (quick_ &&
      (reply.code != absl::StatusCode::kOk || BytesWanted(request->rows, reply) > kQuickPageBytesMax))
    return GiveUpAsTooLarge();
  if (reply.code == absl::StatusCode::kAborted || reply.code == absl::StatusCode::kResourceExhausted) {
    if (reply.code == absl::StatusCode::kAborted) {
      flow_.refused = true;
    } else {
      flow_.paused_until = turn.now.steady + kDiskPause;
      flow_.window = (flow_.window + 1) / 2;
    }
    unequal_.PutBack(request->span, request->span.keys.begin);
    return Close(turn, op);
  }
  if (reply.code != absl::StatusCode::kOk) return SkipUnreadable(turn, op, from, reply.code);
  const std::string after = KeyBefore(request->span.keys.begin);
  // Between `after` and itself with a zero byte no key lies: that would be asked again for ever.
  if (reply.covered_to <= after + '\0' || reply.covered_to > request->covered_to) return Abandon();
  const std::vector<Row> rows = std::exchange(request->rows, {});
  // Rows outside this node's complete ranges may be the last copies, so the peer is to take their old values.
  const Timestamp cut = std::max(request->cut, parts_.replica.cuts().vouched);
  auto row = rows.begin();
  for (const std::string& wanted : reply.wanted) {
    row = std::find_if(row, rows.end(), [&](const Row& r) { return r.row_key == wanted; });
    if (row == rows.end()) return Abandon();
    // An old row that the peer lacks may have been deleted. The peer needs no disk to answer that.
    if (!only_takes_ || OldestCounter(*row->record) <= reply.cut)
      SendRow(turn, op, row->row_key, {row->record, cut});
  }
  auto own = rows.begin();
  for (const Row& theirs : reply.rows) {
    if (theirs.row_key <= after || theirs.row_key >= reply.covered_to || theirs.record == nullptr) {
      return Abandon();
    }
    own = std::find_if(own, rows.end(), [&](const Row& r) { return r.row_key >= theirs.row_key; });
    const bool both = own != rows.end() && own->row_key == theirs.row_key;
    TakeRow(turn, op, {both ? own->record : nullptr, request->cut}, theirs, reply.cut);
  }
  moved_ = true;
  request->covered_to = reply.covered_to;
  request->bytes = std::max(BytesOfRows(rows), BytesOfRows(reply.rows));
  unequal_.Learn(request->span, std::max(rows.size(), reply.rows.size()), request->bytes);
  flow_.leaf_bytes =
      std::max(request->bytes / LeavesIn(request->span), flow_.leaf_bytes - flow_.leaf_bytes / 8);
  if (request->unconfirmed == 0) EndPage(turn, op);
}

// Of several leaves, only the one that cannot be read is skipped.
void RangeComparison::SkipUnreadable(const Turn& turn, OpId op, NodeId reader, absl::StatusCode code) {
  if (quick_) return GiveUpAsTooLarge();
  const UnequalLeaves::Span& span = requests_.at(op).span;
  if (span.leaves.size() > 1) {
    unequal_.PutBackSingly(span);
    return Close(turn, op);
  }
  result_.skipped = true;
  const bool needed = code == absl::StatusCode::kDataLoss && Recovers();
  if (needed && reader != turn.self) {
    result_.unread.push_back(span.keys);
  } else {
    result_.confirmed = false;
    if (needed) parts_.damaged.AwaitRebuild(turn.self);
  }
  Close(turn, op);
}

// This node takes a row of the peer as any replica takes one, and the peer what the merge holds beyond it.
void RangeComparison::TakeRow(const Turn& turn, OpId request, const CutRecord& own, const Row& row,
                              Timestamp cut) {
  RowKeyParts parts;
  ParseRowKey(row.row_key, parts);
  const KeyspaceSpec* const keyspace = turn.view()->Keyspace(parts.keyspace);
  // The peer has exchanged for each cut that any member holds, even if it does not hold that cut yet. So a
  // row that a rebalance gives this node is good under this node's cut, as one of a stream is.
  const bool lacked = own.record == nullptr && Fetches() && !parts_.replica.refilling() &&
                      !parts_.replica.state().IsComplete(row.row_key);
  if (lacked) cut = std::max(cut, parts_.replica.row_cuts().ForIntake(turn, row.row_key));
  const absl::StatusOr<Intake> merged =
      JudgeAndMerge(turn, parts_.replica.row_cuts(), row.row_key, own.record, {row.record, cut},
                    keyspace ? keyspace->conflict : ConflictRule::kSiblings);
  if (!merged.ok()) {
    result_.confirmed = false;
    return;
  }
  Store(turn, {.request = request, .to = turn.self, .lacked = lacked},
        {.row_key = row.row_key, .record = row.record, .cut = cut, .repair = true});
  if (only_takes_) return;
  // This node may hold an older row that it has not read. It must not claim, under its cut, to hold none.
  if (!newer_.than.is_zero() && own.record == nullptr) return;
  if (merged->verdict == Intake::kDisputed || SameRecord(merged->row, row.record)) return;
  // A row that this node still fetches has just been checked against the peer's cut.
  const bool checked = merged->taken() && !parts_.replica.state().IsComplete(row.row_key);
  SendRow(turn, request, row.row_key, {merged->row ? merged->row : EmptyRecord(), checked ? cut : own.cut});
}

// With a hot key, the peer has a newer row by the time that it gets this node's. Both have had each other's
// once that is stored here.
bool RangeComparison::TakeReturned(const Turn& turn, NodeId from, const peer::StoreRow& row) {
  if (row.returned_for == 0 || IsEmptyRecord(row.record)) return false;
  const auto sent = unconfirmed_.find(row.returned_for);
  if (sent == unconfirmed_.end() || sent->second.to != from) return false;
  sent->second.returned = true;
  Store(turn, {.request = sent->second.request, .to = turn.self, .lacked = true},
        {.row_key = row.row_key, .record = row.record, .cut = row.cut, .repair = true});
  return true;
}

void RangeComparison::StoreReply(const Turn& turn, NodeId from, OpId op, const peer::StoreReply& reply) {
  const auto sent = unconfirmed_.find(op);
  if (sent == unconfirmed_.end() || sent->second.to != from) return;
  const auto [request, to, lacked, returned] = sent->second;
  unconfirmed_.erase(sent);
  NoteProgress(turn);
  // What is given away is with the receiver, or superseded there, or of before its stable cut and so no news.
  const bool given =
      task_.give_only && (reply.code == absl::StatusCode::kOk || reply.code == absl::StatusCode::kOutOfRange);
  if (given && reply.code == absl::StatusCode::kOutOfRange) ++parts_.counters.too_old;
  // A repair on demand needs no row from below this node's cut. A peer without a cut may offer one for ever.
  const bool no_news =
      !lacked && task_.on_demand() && from == turn.self && reply.code == absl::StatusCode::kOutOfRange;
  const bool more_is_lost = !returned && reply.more;
  if (!given && !no_news && (reply.code != absl::StatusCode::kOk || more_is_lost)) result_.confirmed = false;
  assert(requests_.at(request).unconfirmed > 0);
  if (--requests_.at(request).unconfirmed == 0) EndPage(turn, request);
}

void RangeComparison::EndPage(const Turn& turn, OpId op) {
  const Request& request = requests_.at(op);
  assert(request.unconfirmed == 0);  // an exchange proves only what the receivers have confirmed
  if (!task_.give_only && !quick_) parts_.partner.Set(turn, task_.peer);
  if (request.covered_to != request.span.keys.end) unequal_.PutBack(request.span, request.covered_to);
  turn.links.Answered(task_.peer, request.bytes, turn.now.steady - request.sent_at);
  flow_.request_bytes = std::max(request.bytes, flow_.request_bytes - flow_.request_bytes / 8);
  flow_.window = std::clamp<size_t>(turn.links.Window(task_.peer) / (flow_.request_bytes + 1), 1,
                                    std::min(flow_.window + 1, kRowRequestsMax));
  if (std::exchange(flow_.was_refused, false)) {
    // The peer may have got from the other what this one has: only what is still unequal is compared.
    frontier_ = unequal_.TakeUntouched();
    by_rows_ = false;
  }
  Close(turn, op);
}

void RangeComparison::SendRow(const Turn& turn, OpId request, const std::string& row_key,
                              const CutRecord& record) {
  parts_.counters.CountRecord(record.record);
  Store(turn, {.request = request, .to = task_.peer},
        {.row_key = row_key,
         .record = record.record,
         .cut = record.cut,
         .repair = true,
         .return_more = !task_.give_only});
}

void RangeComparison::Store(const Turn& turn, SentRow sent, peer::StoreRow row) {
  ++requests_.at(sent.request).unconfirmed;
  moved_bytes_ += row.record->size();
  const OpId op = parts_.ids.Next();
  unconfirmed_[op] = sent;
  turn.Send(sent.to, op, std::move(row));
}

}  // namespace gyre
