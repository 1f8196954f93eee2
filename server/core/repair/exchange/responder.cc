// Compares a peer's hashes with this node's own.
#include "server/core/repair/exchange/responder.h"

#include <utility>

namespace gyre {

std::vector<Row> LastingRows(const Turn& turn, const Replica& replica, std::vector<Row> rows) {
  for (Row& row : rows) row.record = replica.row_cuts().WithoutCollectible(turn, row.row_key, row.record);
  std::erase_if(rows, [](const Row& row) { return row.record == nullptr; });
  return rows;
}

void RepairResponder::AnswerSums(const Turn& turn, const SumsRead& read, bool streamed_to) const {
  if (!read.request.asked) return;
  const std::vector<RowHash>& theirs = *read.request.asked;
  peer::CompareSumsReply reply = {
      .filling = replica_.state().store() == StoreState::kRefilling,
      .streamed_to = streamed_to,
      .backlogged = turn.links.IsBacklogged(turn.now.steady, read.request.asked_by)};
  for (size_t i = 0; i < read.sums.size(); ++i) {
    const bool dirty = !read.sums[i] || streamed_to;
    reply.in_doubt = reply.in_doubt || dirty;
    if (dirty || read.sums[i] != theirs[i]) reply.unequal.push_back(static_cast<uint32_t>(i));
  }
  turn.Send(read.request.asked_by, read.request.op, std::move(reply));
}

void RepairResponder::AnswerRows(const Turn& turn, PageRead read, bool busy) {
  const NodeId from = read.request.asked_by;
  const OpId op = read.request.op;
  const peer::CompareRows& asked = read.request.asked;
  peer::FetchPageReply& page = read.reply;
  peer::CompareRowsReply reply = {.code = page.code, .covered_to = asked.end, .cut = page.cut};
  if (busy || (!asked.quick && partner_.Excludes(turn, from))) reply.code = absl::StatusCode::kAborted;
  if (reply.code != absl::StatusCode::kOk) return turn.Send(from, op, std::move(reply));
  if (!page.complete) reply.covered_to = page.rows.back().row_key + '\0';
  page.rows = LastingRows(turn, replica_, std::move(page.rows));
  size_t offered_bytes = 0;
  const auto offer = [&](const Row& row) {
    offered_bytes += row.row_key.size() + row.record->size();
    reply.rows.push_back(row);
  };
  auto theirs = asked.rows.begin();
  const auto want_before = [&](const std::string& row_key) {
    for (; theirs != asked.rows.end() && theirs->row_key < row_key; ++theirs)
      reply.wanted.push_back(theirs->row_key);
  };
  for (const Row& row : page.rows) {
    want_before(row.row_key);
    if (theirs == asked.rows.end() || theirs->row_key != row.row_key) {
      if (!asked.give_only) offer(row);
      continue;
    }
    if (theirs->hash != HashRow(row.row_key, *row.record)) {
      if (!asked.give_only && NewestCounter(*row.record) >= theirs->newest) {
        offer(row);
      } else {
        reply.wanted.push_back(row.row_key);
      }
    }
    ++theirs;
  }
  want_before(reply.covered_to);
  if (asked.quick && offered_bytes > kQuickPageBytesMax)
    reply = {.code = absl::StatusCode::kAborted, .covered_to = asked.end};
  for (const Row& row : reply.rows) counters_.CountRecord(row.record);
  // A and B both refill, and B refuses A's old rows until A has compared with the full replica C. B asks
  // again without a pause. As A's partner, it would keep A from that very comparison.
  const bool both_refill = replica_.refilling() && !replica_.cuts().highest.is_zero() &&
                           replica_.watermarks().CutOfPeer(from) == Timestamp();
  if (asked.quick || both_refill) return turn.Send(from, op, std::move(reply));
  if (!asked.give_only || !reply.wanted.empty()) partner_.Set(turn, from);
  if (!reply.wanted.empty()) partner_.Await(turn, reply.wanted.back());
  turn.Send(from, op, std::move(reply));
}

}  // namespace gyre
