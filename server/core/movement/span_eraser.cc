// The passes over a span.
#include "server/core/movement/span_eraser.h"

#include <cassert>
#include <utility>

namespace gyre {

OpId ReadRowsToErase(const Turn& turn, const Replica& replica, OpSequence& ids, const std::string& after,
                     const std::string& end, uint32_t rows) {
  const OpId op = ids.Next();
  replica.ReadPage(turn, {.asked_by = turn.self,
                          .op = op,
                          .use = PageRequest::Use::kDrop,
                          .page = {after, end, rows, peer::FetchPage::kBytesMax, /*skip_damage=*/true}});
  return op;
}

void SpanEraser::Start(std::vector<KeySpan> spans) {
  spans_ = std::move(spans);
  erased_to_.clear();
  page_op_ = 0;
}

void SpanEraser::Reset() {
  Stop();
  erasures_.clear();
  failed_ = false;
}

// It continues after the last page, because the disk would have to skip all rows that were just erased.
void SpanEraser::ReadNextPage(const Turn& turn) {
  assert(!done() && !awaits_disk());
  const KeySpan& span = spans_.back();
  page_op_ = ReadRowsToErase(turn, replica_, ids_, erased_to_.empty() ? span.begin : erased_to_, span.end,
                             kPageRows);
}

void SpanEraser::OnPageRead(const Turn& turn, OpId op, const peer::FetchPageReply& page) {
  if (op != page_op_) return;
  page_op_ = 0;
  if (page.code != absl::StatusCode::kOk) return pace_.OnFailure(turn);
  if (page.rows.empty() && page.complete && erased_to_.empty()) {
    spans_.pop_back();
    return pace_.Pause(turn, Duration());
  }
  erased_to_ = page.complete || page.rows.empty() ? std::string() : page.rows.back().row_key;
  for (const Row& row : page.rows) {
    const OpId erasure = ids_.Next();
    erasures_.insert(erasure);
    replica_.Erase(turn, {cause_, erasure, row.row_key, replica_.state().version()});
  }
  pace_.Pause(turn, kPagesApart);
}

void SpanEraser::OnErased(const Turn& turn, const RowErased& answer) {
  if (erasures_.erase(answer.op) == 0) return;
  failed_ = failed_ || answer.outcome == RowErased::kFailed;
  if (erasures_.empty() && std::exchange(failed_, false)) pace_.OnFailure(turn);
}

}  // namespace gyre
