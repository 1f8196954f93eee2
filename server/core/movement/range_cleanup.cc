// Scanning for foreign ranges, offering their rows, and erasing them.
#include "server/core/movement/range_cleanup.h"

#include <algorithm>
#include <cassert>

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

void RangeCleanup::OnReplicasChanged(const Turn& turn) {
  scanned_to_.clear();
  scan_op_ = 0;
  range_.reset();
  offers_.clear();
  exchange_.Cancel(/*give_only=*/true);
  eraser_.Reset();
  pace_.ForgetFailures();
  stage_ = turn.layouts.moving() ? Stage::kIdle : Stage::kScanning;
  if (done()) return;
  keyspaces_ = KeyspaceIdsOf(turn.view()->layout);
  pace_.Pause(turn, kGrace);
}

void RangeCleanup::Tick(const Turn& turn) {
  if (done() || awaits_answer() || !pace_.MayStep(turn, replica_)) return;
  assert(!turn.layouts.moving());
  assert(range_.has_value() == (stage_ != Stage::kScanning));
  // The replicas refuse the rows of a dropped keyspace, so the offer would never end.
  if (stage_ == Stage::kOffering && turn.layouts.HasDropped(range_->keyspace)) FinishRange();
  if (stage_ == Stage::kScanning) return Scan(turn);
  if (stage_ == Stage::kOffering) return Offer(turn);
  assert(range_->unconfirmed.empty());
  eraser_.ReadNextPage(turn);
}

std::optional<Instant> RangeCleanup::next_deadline() const {
  return done() || awaits_answer() ? std::nullopt : std::optional(pace_.next_at());
}

void RangeCleanup::Scan(const Turn& turn) {
  // A row that arrived behind the scan would stay unnoticed, and miss its deletes.
  const bool ranges_moved = turn.view()->layout.fence != 0 || turn.view()->ring.IndexOf(turn.self) < 0;
  if (ranges_moved && !replica_.state().is_cleaning_up()) {
    replica_.state().OnCleanupBegun();
    commits_before_ = replica_.commits_begun();
    // A member that had not retired the old layout yet may have created a keyspace, and written to it here.
    keyspaces_ = KeyspaceIdsOf(turn.view()->layout);
  }
  if (replica_.commits_ended() < commits_before_) return pace_.Pause(turn, ErasePace::kDiskPause);
  for (; !keyspaces_.empty(); NextKeyspace()) {
    const uint32_t keyspace = keyspaces_.back();
    if (scanned_to_.empty()) scanned_to_ = RowKeyFloor(keyspace, 0);
    const std::string end = RowKeyCeiling(keyspace, kLastToken.value);
    if (scanned_to_ < end && turn.view()->Keyspace(keyspace) != nullptr) {
      scan_op_ = ReadRowsToErase(turn, replica_, ids_, scanned_to_, end, 1);
      return;
    }
  }
  stage_ = Stage::kIdle;
}

void RangeCleanup::NextKeyspace() {
  keyspaces_.pop_back();
  scanned_to_.clear();
}

void RangeCleanup::OnPageRead(const Turn& turn, OpId op, peer::FetchPageReply& page) {
  if (stage_ == Stage::kErasing) {
    eraser_.OnPageRead(turn, op, page);
    if (eraser_.done()) FinishRange();
  } else if (op == scan_op_) {
    OnScanned(turn, page);
  }
}

// `page` holds the next row. Its range is either this node's, and is skipped, or foreign.
void RangeCleanup::OnScanned(const Turn& turn, const peer::FetchPageReply& page) {
  assert(stage_ == Stage::kScanning);
  scan_op_ = 0;
  if (page.code != absl::StatusCode::kOk) return pace_.OnFailure(turn);
  pace_.Pause(turn, Duration());
  const KeyspaceSpec* const keyspace = turn.view()->Keyspace(keyspaces_.back());
  if (page.rows.empty() || keyspace == nullptr) return NextKeyspace();
  RowKeyParts parts;
  ParseRowKey(page.rows.front().row_key, parts);
  const ReplicaRange& range = RangeOf(ranges_.Of(turn.view(), *keyspace), parts.token);
  const TokenRange piece = PieceOf(range, parts.token);
  const KeySpan span = SpansOf(keyspace->id, piece).front();
  const int self = turn.view()->ring.IndexOf(turn.self);
  if (self >= 0 && std::ranges::contains(range.members, static_cast<MemberIndex>(self))) {
    scanned_to_ = span.end;
    return;
  }
  stage_ = Stage::kOffering;
  range_ = ForeignRange{keyspace->id, piece, span};
  for (const MemberIndex member : range.members)
    range_->unconfirmed.insert(turn.view()->ring.members()[member].id);
  const auto is_dead = [&](NodeId node) { return turn.layouts.GaveUp(node); };
  if (!std::ranges::all_of(range_->unconfirmed, is_dead)) std::erase_if(range_->unconfirmed, is_dead);
}

void RangeCleanup::Offer(const Turn& turn) {
  if (range_->unconfirmed.empty()) return BeginErasing(turn);
  pace_.Pause(turn, ErasePace::kRetryAfter);
  for (const NodeId node : range_->unconfirmed) {
    if (!turn.Up(node)) continue;
    const OpId id = ids_.Next();
    offers_[id] = node;
    exchange_.Ask(turn, {id, node, range_->keyspace, range_->tokens, /*give_only=*/true});
  }
}

void RangeCleanup::OnRepairEnded(const Turn& turn, const RepairOutcome& outcome) {
  const auto offer = offers_.extract(outcome.id);
  if (offer.empty()) return;
  assert(stage_ == Stage::kOffering);
  const NodeId node = offer.mapped();
  if (!outcome.ok) {
    // A replica that is down will take the rows later, so that is no sign of being stuck.
    return turn.Up(node) ? pace_.OnFailure(turn) : pace_.Pause(turn, ErasePace::kRetryAfter);
  }
  range_->unconfirmed.erase(node);
  range_->confirmed.insert(node);
  if (range_->unconfirmed.empty()) pace_.Pause(turn, Duration());
}

void RangeCleanup::BeginErasing(const Turn& turn) {
  // A node that was removed while it was down exits once all is offered, and its directory goes as a whole.
  const bool exits = turn.layouts.WasRemoved(turn.self) && !turn.layouts.confirmed;
  if (exits) return FinishRange();
  replica_.clock().Retire();  // It will no longer know which dots it has assigned to these rows.
  replica_.state().OnCleanupBegun();
  eraser_.Start({range_->span});
  stage_ = Stage::kErasing;
}

void RangeCleanup::OnPeerLost(const Turn&, NodeId node) {
  if (!range_ || range_->confirmed.erase(node) == 0) return;
  range_->unconfirmed.insert(node);
  if (stage_ == Stage::kErasing) replica_.state().OnHandoverRevoked();
  eraser_.Stop();
  stage_ = Stage::kOffering;
}

void RangeCleanup::FinishRange() {
  scanned_to_ = range_->span.end;
  range_.reset();
  pace_.ForgetFailures();
  stage_ = Stage::kScanning;
}

}  // namespace gyre
