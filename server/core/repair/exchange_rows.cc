// Anti-entropy, where leaves differ: their rows are compared, and what one side lacks is moved and confirmed.
#include <algorithm>
#include <cassert>
#include <utility>

#include "server/core/repair/exchange.h"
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

// The exclusive bound for an inclusive one. A span begins just behind a row, or with the floor of a token,
// which is no row.
std::string KeyBefore(const std::string& begin) {
  return begin.size() > kRowKeyPrefixBytes ? begin.substr(0, begin.size() - 1) : begin;
}

}  // namespace

// As many questions as may be in flight. Large leaves are finished before more are looked at: what is
// repaired stays so, and what was only found is forgotten when the comparison fails.
void Exchange::AskRows(const Turn& turn) {
  Work& work = *work_;
  // A peer of 0.2 reads pages on its lane, and its clients wait meanwhile.
  const size_t most = !work.knows_blocks ? 2 : work.newer_than != 0 ? kNewerQuestionsMax : kRowQuestionsMax;
  const size_t window = std::min(work.window, most);
  while (!work.refused && !work.rows_at && work.questions.size() < window) {
    if (!work.unequal.next_is_block()) {
      if (AskBlocks(turn)) continue;
      if (work.unequal.empty() || !work.large.empty()) return;
    }
    if (replica_.disk_is_behind()) {
      work.rows_at = turn.now.steady + kDiskPause;
    } else {
      UnequalLeaves::Span span = work.unequal.Take();
      peer::FetchPage page = {.after = KeyBefore(span.keys.begin),
                              .end = span.keys.end,
                              .rows_max = ScanCall::kRowsMax,
                              .bytes_max = peer::FetchPage::kBytesMax,
                              .newer_than = work.newer_than};
      replica_.ReadPage(turn, {.asked_by = turn.self,
                               .op = Pose(turn, {.about = Question::About::kRows, .span = std::move(span)}),
                               .use = PageRequest::Use::kExchange,
                               .page = std::move(page)});
    }
  }
}

void Exchange::PageRead(const Turn& turn, OpId op, peer::FetchPageReply page) {
  Question* const question = Answered(turn, op, Question::Awaits::kDisk);
  if (question == nullptr) return;
  if (page.code != absl::StatusCode::kOk) return SkipUnreadable(turn, op, turn.self, page.code);
  Work& work = *work_;
  const UnequalLeaves::Span& span = question->span;
  const bool too_many = !page.complete && work.newer_than == 0;
  if (too_many && span.leaves.size() > 1) {  // one of them may hold a partition
    work.unequal.PutBackSingly(span);
    return EndQuestion(turn, op);
  }
  if (too_many && span.leaves.size() == 1 && work.knows_blocks) {
    work.large.push_back({span.keys});
    return EndQuestion(turn, op);
  }
  question->covered_to = page.complete ? span.keys.end : page.rows.back().row_key + '\0';
  question->rows = Lasting(turn, std::move(page.rows));
  // Rows that no layout gives this node any more say nothing of what they lack.
  question->cut = work.task.give_only ? 0 : page.cut;
  peer::CompareRows asked = {.after = KeyBefore(span.keys.begin),
                             .end = question->covered_to,
                             .give_only = work.task.give_only,
                             .newer_than = work.newer_than};
  for (const Row& row : question->rows) {
    asked.rows.push_back({row.row_key, HashRow(row.row_key, *row.record), NewestCounter(*row.record)});
  }
  counters_.records_compared += asked.rows.size();
  counters_.hash_bytes += HashBytes(asked.rows);
  turn.Send(work.task.peer, op, std::move(asked));
}

void Exchange::AnswerRows(const Turn& turn, gyre::PageRead read) {
  const NodeId from = read.request.asked_by;
  const OpId op = read.request.op;
  const peer::CompareRows& asked = read.request.asked;
  peer::FetchPageReply& page = read.reply;
  peer::CompareRowsReply reply = {.code = page.code, .covered_to = asked.end, .cut = page.cut};
  if (streamed_to_ || ComparesRowsWithAnother(turn, from)) reply.code = absl::StatusCode::kAborted;
  if (reply.code != absl::StatusCode::kOk) return turn.Send(from, op, std::move(reply));
  if (!page.complete) reply.covered_to = page.rows.back().row_key + '\0';
  page.rows = Lasting(turn, std::move(page.rows));
  const auto offer = [&](const Row& row) {
    ++counters_.records_sent;
    counters_.bytes_sent += row.record->size();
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
  if (!asked.give_only || !reply.wanted.empty()) {
    rows_with_ = from;
    rows_until_ = turn.now.steady + kRowsArrive;
  }
  turn.Send(from, op, std::move(reply));
}

void Exchange::RowsReply(const Turn& turn, NodeId from, OpId op, const peer::CompareRowsReply& reply) {
  Question* const question = AnsweredBy(turn, from, op, /*about_rows=*/true);
  if (question == nullptr) return;
  Work& work = *work_;
  if (reply.code == absl::StatusCode::kAborted || reply.code == absl::StatusCode::kResourceExhausted) {
    if (reply.code == absl::StatusCode::kAborted) {
      work.refused = true;
    } else {
      work.rows_at = turn.now.steady + kDiskPause;
      work.window = (work.window + 1) / 2;
    }
    work.unequal.PutBack(question->span, question->span.keys.begin);
    return EndQuestion(turn, op);
  }
  if (reply.code != absl::StatusCode::kOk) return SkipUnreadable(turn, op, from, reply.code);
  const std::string after = KeyBefore(question->span.keys.begin);
  // Between `after` and itself with a zero byte no key lies: that would be asked again for ever.
  if (reply.covered_to <= after + '\0' || reply.covered_to > question->covered_to) return Abandon(turn);
  const std::vector<Row> rows = std::exchange(question->rows, {});
  // Rows outside this node's complete ranges may be the last copies, so the peer is to take their old values.
  // But under a cut above its own, a peer of 0.3 would drop the values that they lack.
  const uint64_t cut = std::max(question->cut, std::min(replica_.cuts().vouched, reply.cut));
  auto row = rows.begin();
  for (const std::string& wanted : reply.wanted) {
    row = std::find_if(row, rows.end(), [&](const Row& r) { return r.row_key == wanted; });
    if (row == rows.end()) return Abandon(turn);
    SendRow(turn, op, row->row_key, {row->record, cut});
  }
  auto own = rows.begin();
  for (const Row& theirs : reply.rows) {
    if (theirs.row_key <= after || theirs.row_key >= reply.covered_to || theirs.record == nullptr) {
      return Abandon(turn);
    }
    own = std::find_if(own, rows.end(), [&](const Row& r) { return r.row_key >= theirs.row_key; });
    const bool both = own != rows.end() && own->row_key == theirs.row_key;
    TakeRow(turn, op, {both ? own->record : nullptr, question->cut}, theirs, reply.cut);
  }
  work.moved = true;
  question->covered_to = reply.covered_to;
  question->bytes = std::max(BytesOfRows(rows), BytesOfRows(reply.rows));
  work.unequal.Learn(question->span, std::max(rows.size(), reply.rows.size()), question->bytes);
  if (question->unconfirmed == 0) EndPage(turn, op);
}

// Rows that no stable cut lets go, as they are without what it does.
std::vector<Row> Exchange::Lasting(const Turn& turn, std::vector<Row> rows) const {
  for (Row& row : rows)
    row.record = Collected(row.record, replica_.holdings().collect_cut(turn, row.row_key));
  std::erase_if(rows, [](const Row& row) { return row.record == nullptr; });
  return rows;
}

// This node takes a row of the peer as any replica takes one, and the peer what the merge holds beyond it.
void Exchange::TakeRow(const Turn& turn, OpId question, const CutRecord& own, const Row& row, uint64_t cut) {
  RowKeyParts parts;
  ParseRowKey(row.row_key, parts);
  const KeyspaceSpec* const keyspace = turn.view()->Keyspace(parts.keyspace);
  // The peer has exchanged for each cut that any member holds, even if it does not hold that cut yet. So a
  // row that a rebalance gives this node is good under this node's cut, as one of a stream is.
  const bool lacked =
      own.record == nullptr && Fetches() && !replica_.filling() && replica_.holdings().filling(row.row_key);
  if (lacked) cut = std::max(cut, replica_.holdings().CutToMeet(turn, row.row_key));
  const absl::StatusOr<Intake> merged =
      replica_.holdings().Take(turn, row.row_key, own.record, {row.record, cut},
                               keyspace ? keyspace->conflict : ConflictRule::kSiblings);
  if (!merged.ok()) {
    work_->succeeded = false;
    return;
  }
  if (lacked) work_->lacked.insert(next_op_);
  Store(turn, question, turn.self,
        {.row_key = row.row_key, .record = row.record, .cut = cut, .repair = true});
  // This node may hold an older row that it has not read. It must not claim, under its cut, to hold none.
  if (work_->newer_than != 0 && own.record == nullptr) return;
  if (merged->verdict == Intake::kDisputed || SameRecord(merged->row, row.record)) return;
  // A row that this node still fetches has just been checked against the peer's cut.
  const bool checked = merged->taken() && replica_.holdings().filling(row.row_key);
  SendRow(turn, question, row.row_key, {merged->row ? merged->row : EmptyRecord(), checked ? cut : own.cut});
}

// With a hot key, the peer has a newer row by the time that it gets this node's. Both have had each other's
// once that is stored here.
bool Exchange::TakeReturned(const Turn& turn, NodeId from, const peer::StoreRow& row) {
  if (!work_ || row.returned_for == 0 || IsEmptyRecord(row.record)) return false;
  const auto sent = work_->unconfirmed.find(row.returned_for);
  if (sent == work_->unconfirmed.end() || sent->second.second != from) return false;
  work_->returned.insert(row.returned_for);
  work_->lacked.insert(next_op_);
  Store(turn, sent->second.first, turn.self,
        {.row_key = row.row_key, .record = row.record, .cut = row.cut, .repair = true});
  return true;
}

void Exchange::StoreReply(const Turn& turn, NodeId from, OpId op, const peer::StoreReply& reply) {
  if (!work_) return;
  const auto sent = work_->unconfirmed.find(op);
  if (sent == work_->unconfirmed.end() || sent->second.second != from) return;
  const OpId question = sent->second.first;
  work_->unconfirmed.erase(sent);
  work_->patience = turn.now.steady + kPatience;
  // What is given away is with the receiver, or superseded there, or of before its stable cut and so no news.
  const bool given = work_->task.give_only &&
                     (reply.code == absl::StatusCode::kOk || reply.code == absl::StatusCode::kOutOfRange);
  if (given && reply.code == absl::StatusCode::kOutOfRange) ++counters_.too_old;
  // Nor does an errand need what is no news to this node. A peer without a cut may offer that for ever.
  const bool lacked = work_->lacked.erase(op) > 0;
  const bool no_news =
      !lacked && work_->task.errand != 0 && from == turn.self && reply.code == absl::StatusCode::kOutOfRange;
  const bool more_is_lost = work_->returned.erase(op) == 0 && reply.more;
  if (!given && !no_news && (reply.code != absl::StatusCode::kOk || more_is_lost)) work_->succeeded = false;
  assert(work_->questions.at(question).unconfirmed > 0);
  if (--work_->questions.at(question).unconfirmed == 0) EndPage(turn, question);
}

void Exchange::EndPage(const Turn& turn, OpId op) {
  Work& work = *work_;
  const Question& question = work.questions.at(op);
  assert(question.unconfirmed == 0);  // an exchange proves only what the receivers have confirmed
  if (!work.task.give_only) {
    rows_with_ = work.task.peer;
    rows_until_ = turn.now.steady + kRowsArrive;
  }
  if (question.covered_to != question.span.keys.end) work.unequal.PutBack(question.span, question.covered_to);
  work.question_bytes = std::max(question.bytes, work.question_bytes - work.question_bytes / 8);
  work.window = std::clamp<size_t>(kRowBytesInFlight / (work.question_bytes + 1), 1,
                                   std::min(work.window + 1, kRowQuestionsMax));
  if (std::exchange(work.was_refused, false)) {
    // The peer may have got from the other what this one has: only what is still unequal is compared.
    work.frontier = work.unequal.TakeUntouched();
    work.by_rows = false;
  }
  EndQuestion(turn, op);
}

void Exchange::SendRow(const Turn& turn, OpId question, const std::string& row_key, const CutRecord& record) {
  ++counters_.records_sent;
  counters_.bytes_sent += record.record->size();
  Store(turn, question, work_->task.peer,
        {.row_key = row_key,
         .record = record.record,
         .cut = record.cut,
         .repair = true,
         .return_more = !work_->task.give_only});
}

void Exchange::Store(const Turn& turn, OpId question, NodeId to, peer::StoreRow row) {
  ++work_->questions.at(question).unconfirmed;
  work_->unconfirmed[next_op_] = {question, to};
  turn.Send(to, next_op_++, std::move(row));
}

}  // namespace gyre
