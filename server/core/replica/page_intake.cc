// From a page to its rows, and from their answers to one.
#include "server/core/replica/page_intake.h"

#include <cassert>
#include <utility>

namespace gyre {

void PageIntake::Begin(const Turn& turn, FromPeer&& input) {
  constexpr size_t kRowOverhead = 512;  // its entry in the row table, and its commit
  if (bytes_ >= kBytesMax)
    return turn.Send(input.from, input.message.op, peer::StoreReply{absl::StatusCode::kResourceExhausted});
  const OpId op = ids_.Next();
  Page& page = pages_[op] = {
      {input.from, input.message.op}, input.layout, std::get<peer::StorePage>(std::move(input.message.body))};
  page.unanswered = page.store.rows.size();
  for (const Row& row : page.store.rows) page.bytes += kRowOverhead + row.row_key.size() + row.record->size();
  bytes_ += page.bytes;
  if (replica_.probes().full()) return Probed(turn, op, /*empty=*/false);
  replica_.ReadPage(turn, replica_.probes().Begin(turn.self, op, page.store.rows));
}

void PageIntake::Probed(const Turn& turn, OpId op, bool empty) {
  Page& page = pages_.at(op);
  // A new replica may have copied this range meanwhile, and would never get these rows.
  if (page.layout.fence != turn.layouts.mark().fence || turn.layouts.GaveUp(page.asked.node))
    return RowsStored(turn, op, {.code = kWrongLayout, .rows = static_cast<uint32_t>(page.unanswered)});
  for (Row& row : std::exchange(page.store.rows, {})) {
    if (empty) replica_.rows().Preload(row.row_key, nullptr);
    peer::StoreRow store = {std::move(row.row_key), std::move(row.record), page.store.cut};
    replica_.StoreRow(turn, {turn.self, page.layout, {op, std::move(store)}});
  }
}

void PageIntake::RowsStored(const Turn& turn, OpId op, const peer::StoreReply& reply) {
  const auto found = pages_.find(op);
  if (found == pages_.end()) return;
  Page& page = found->second;
  if (page.code == absl::StatusCode::kOk) page.code = reply.code;
  assert(page.unanswered >= reply.rows);
  page.unanswered -= reply.rows;
  if (page.unanswered > 0) return;
  turn.Send(page.asked.node, page.asked.op, peer::StoreReply{page.code});
  bytes_ -= page.bytes;
  pages_.erase(found);
}

}  // namespace gyre
