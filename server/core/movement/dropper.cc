// Rows that no layout gives this node leave its disk.
#include "server/core/movement/dropper.h"

#include <algorithm>
#include <cassert>
#include <limits>
#include <utility>

#include "storage/format/row_key.h"

namespace gyre {
namespace {

// The part of a range of the ring, which may wrap, that holds `token`, without a wrap.
TokenRange PieceOf(const TokenRange& range, uint64_t token) {
  if (range.whole()) return kWholeRing;
  if (range.begin < range.end || range.begin == kLastToken) return range;
  return token <= range.end.value ? TokenRange{kLastToken, range.end} : TokenRange{range.begin, kLastToken};
}

const ReplicaRange& RangeOf(const std::vector<ReplicaRange>& ranges, uint64_t token) {
  const auto found =
      std::ranges::find_if(ranges, [&](const ReplicaRange& r) { return r.Contains(Token{token}); });
  return found == ranges.end() ? ranges.front() : *found;
}

std::vector<uint32_t> KeyspaceIdsOf(const Layout& layout) {
  std::vector<uint32_t> ids(layout.keyspaces.size());
  std::ranges::transform(layout.keyspaces, ids.begin(), &KeyspaceSpec::id);
  return ids;
}

}  // namespace

void Dropper::LayoutsChanged(const Turn& turn) {
  clear_.clear();
  keyspaces_.clear();
  walked_to_.clear();
  leftover_.reset();
  failures_ = 0;
  erased_to_.clear();
  page_op_ = 0;
  rows_.clear();
  failed_ = false;
  errands_.clear();
  exchange_.Cancel(/*give_only=*/true);
  done_ = turn.layouts.moving();
  if (done_) return;
  keyspaces_ = KeyspaceIdsOf(turn.view()->layout);
  Later(turn, kGrace);
}

void Dropper::Clear(const Turn& turn, std::vector<KeySpan> spans) {
  clear_ = std::move(spans);
  page_op_ = 0;
  erased_to_.clear();
  Later(turn, Micros{});
}

void Dropper::Tick(const Turn& turn) {
  if (page_op_ != 0 || !rows_.empty() || !errands_.empty() || turn.now.steady < next_at_) return;
  if (turn.view() == nullptr || replica_.disk_is_behind() || !replica_.disk().health().ok())
    return Later(turn, kDiskPause);
  if (!clear_.empty()) return EraseNext(turn, clear_.back());
  if (done_) return;
  // The replicas refuse the rows of a dropped keyspace, so the offer would never end.
  if (leftover_ && !leftover_->erasing && turn.layouts.HasDropped(leftover_->keyspace)) SpanErased(turn);
  if (leftover_) {
    if (!leftover_->erasing) return Offer(turn);
    return EraseNext(turn, leftover_->span);
  }
  // A row that came behind the walk would stay unnoticed, and miss its deletes.
  const bool ranges_moved = turn.view()->layout.fence != 0 || turn.view()->ring.IndexOf(turn.self) < 0;
  if (ranges_moved && !replica_.state().is_cleaning_up()) {
    replica_.state().OnCleanupBegun();
    commits_before_ = replica_.commits_begun();
    // A member that had not retired the old placement yet may have created a keyspace, and written to it
    // here.
    keyspaces_ = KeyspaceIdsOf(turn.view()->layout);
  }
  if (replica_.commits_ended() < commits_before_) return Later(turn, kDiskPause);
  while (!keyspaces_.empty()) {
    const uint32_t keyspace = keyspaces_.back();
    if (walked_to_.empty()) walked_to_ = RowKeyFloor(keyspace, 0);
    const std::string end = RowKeyCeiling(keyspace, kLastToken.value);
    if (walked_to_ < end && turn.view()->Keyspace(keyspace) != nullptr)
      return ReadPage(turn, walked_to_, end, 1);
    keyspaces_.pop_back();
    walked_to_.clear();
  }
  done_ = true;
}

std::optional<Micros> Dropper::next_deadline() const {
  if (page_op_ != 0 || !rows_.empty() || !errands_.empty() || (clear_.empty() && done_)) return std::nullopt;
  return next_at_;
}

void Dropper::ReadPage(const Turn& turn, const std::string& begin, const std::string& end, uint32_t rows) {
  page_op_ = next_op_++;
  replica_.ReadPage(turn, {.asked_by = turn.self,
                           .op = page_op_,
                           .use = PageRequest::Use::kDrop,
                           .page = {begin, end, rows, peer::FetchPage::kBytesMax, /*skip_damage=*/true}});
}

void Dropper::PageRead(const Turn& turn, OpId op, const peer::FetchPageReply& page) {
  if (op != page_op_) return;
  page_op_ = 0;
  if (page.code != absl::StatusCode::kOk) return Retry(turn);
  Later(turn, Micros{});
  if (!clear_.empty() || (leftover_ && leftover_->erasing)) return Erase(turn, page);
  Walk(turn, page);
}

// `page` holds the first row that was not walked over yet: the range that it lies in is this node's, or too
// much.
void Dropper::Walk(const Turn& turn, const peer::FetchPageReply& page) {
  const KeyspaceSpec* const keyspace = turn.view()->Keyspace(keyspaces_.back());
  if (page.rows.empty() || keyspace == nullptr) {
    keyspaces_.pop_back();
    walked_to_.clear();
    return;
  }
  RowKeyParts parts;
  ParseRowKey(page.rows.front().row_key, parts);
  const ReplicaRange& range = RangeOf(ranges_.Of(turn.view(), *keyspace), parts.token);
  const TokenRange piece = PieceOf(range, parts.token);
  const KeySpan span = SpansOf(keyspace->id, piece).front();
  const int self = turn.view()->ring.IndexOf(turn.self);
  if (self >= 0 && std::ranges::find(range.members, static_cast<MemberIndex>(self)) != range.members.end()) {
    walked_to_ = span.end;
    return;
  }
  leftover_ = Leftover{keyspace->id, piece, span, {}, false};
  for (const MemberIndex member : range.members)
    leftover_->to_ask.insert(turn.view()->ring.members()[member].id);
  // Where all replicas are given up these rows may be the last copy: they wait for the next layout.
  const auto is_given_up = [&](NodeId node) { return turn.layouts.GaveUp(node); };
  if (!std::ranges::all_of(leftover_->to_ask, is_given_up)) std::erase_if(leftover_->to_ask, is_given_up);
}

void Dropper::Offer(const Turn& turn) {
  if (leftover_->to_ask.empty()) {
    // Who was removed while it was away ends when all is offered, and its directory goes as a whole.
    const bool ends =
        std::ranges::binary_search(turn.view()->layout.removed, turn.self) && !turn.layouts.confirmed;
    if (ends) return SpanErased(turn);
    // What it minted of these rows it will not know any more.
    replica_.clock().Retire();
    replica_.state().OnCleanupBegun();
    leftover_->erasing = true;
    return;
  }
  Later(turn, kRetryAfter);
  for (const NodeId node : leftover_->to_ask) {
    if (!turn.Up(node)) continue;
    const OpId id = next_op_++;
    errands_[id] = node;
    exchange_.Ask(turn, {id, node, leftover_->keyspace, leftover_->range, /*give_only=*/true});
  }
}

void Dropper::ErrandEnded(const Turn& turn, OpId id, bool ok) {
  const auto errand = errands_.find(id);
  if (errand == errands_.end()) return;
  // A replica that is away will take the rows later, so that is no sign of being stuck.
  const bool will_pass = !turn.Up(errand->second);
  if (!ok) will_pass ? Later(turn, kRetryAfter) : Retry(turn);
  if (ok && leftover_) {
    leftover_->to_ask.erase(errand->second);
    leftover_->confirmed.insert(errand->second);
    if (leftover_->to_ask.empty()) Later(turn, Micros{});
  }
  errands_.erase(errand);
}

void Dropper::PeerLost(NodeId node) {
  if (!leftover_ || leftover_->confirmed.erase(node) == 0) return;
  leftover_->to_ask.insert(node);
  if (std::exchange(leftover_->erasing, false)) replica_.state().OnHandoverRevoked();
  page_op_ = 0;
  erased_to_.clear();
}

// Behind what was erased: the disk still reads past all of that, which would take longer with each page.
void Dropper::EraseNext(const Turn& turn, const KeySpan& span) {
  ReadPage(turn, erased_to_.empty() ? span.begin : erased_to_, span.end, kPageRows);
}

// Done when a pass from the beginning finds nothing: a row may have failed, or been written meanwhile.
void Dropper::Erase(const Turn& turn, const peer::FetchPageReply& page) {
  // Rows of a leftover range go only when each of their replicas has been offered them.
  assert(!clear_.empty() || (leftover_->erasing && leftover_->to_ask.empty()));
  if (page.rows.empty() && page.complete && erased_to_.empty()) return SpanErased(turn);
  erased_to_ = page.complete || page.rows.empty() ? std::string() : page.rows.back().row_key;
  const RowCause cause = clear_.empty() ? RowCause::kHandedOver : RowCause::kCleared;
  for (const Row& row : page.rows) {
    rows_.insert(next_op_);
    replica_.Erase(turn, {cause, next_op_++, row.row_key, replica_.state().version()});
  }
  Later(turn, kPagesApart);
}

void Dropper::Erased(const Turn& turn, const RowErased& answer) {
  if (rows_.erase(answer.op) == 0) return;
  failed_ = failed_ || answer.outcome == RowErased::kFailed;
  if (rows_.empty() && std::exchange(failed_, false)) Retry(turn);
}

void Dropper::SpanErased(const Turn&) {
  if (!clear_.empty()) {
    clear_.pop_back();
    return;
  }
  walked_to_ = leftover_->span.end;
  leftover_.reset();
  failures_ = 0;
}

}  // namespace gyre
