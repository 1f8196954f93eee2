// The replica's half of the protocol.
#include "server/core/replica/replica.h"

#include <algorithm>
#include <cassert>
#include <utility>

#include "server/core/layout/replica_set.h"
#include "storage/format/row_key.h"

namespace gyre {
namespace {

// A small change keeps the large record that it replaces in memory until it is durable.
uint64_t ChargeOf(const RowCommit& change) {
  const auto size = [](const RecordBytes& record) { return record ? record->size() : 0; };
  return change.row_key.size() + std::max(size(change.before), size(change.after));
}

// Rows of one page share an answer, which saves the lane a message for each row.
bool AreOfOnePage(const Turn& turn, const RowCommit& a, const RowCommit& b) {
  const bool comes_in_pages = a.cause == RowCause::kStreamed || a.cause == RowCause::kWritten;
  return a.op == b.op && comes_in_pages && a.asked_by == turn.self && b.asked_by == turn.self;
}

ReadPurpose PurposeOf(OpId op, const peer::FetchRow& fetch) {
  if (fetch.hint_for) return ReadPurpose::kHint;
  return KindOf(op) == OpKind::kCall ? ReadPurpose::kClient : ReadPurpose::kCopy;
}

}  // namespace

absl::StatusCode Replica::CheckStore(const Turn& turn, NodeId from, const peer::StoreRow& store) const {
  if (from != turn.self && disk_is_overloaded()) return absl::StatusCode::kResourceExhausted;
  RowKeyParts parts;
  if (!ParseRowKey(store.row_key, parts) || store.record == nullptr)
    return absl::StatusCode::kInvalidArgument;
  if (store.hint_for && (store.hint_for == turn.self || !turn.layouts.HasMember(store.hint_for))) {
    return absl::StatusCode::kInvalidArgument;
  }
  const KeyspaceSpec* const keyspace = turn.view()->Keyspace(parts.keyspace);
  if (keyspace == nullptr) return absl::StatusCode::kFailedPrecondition;
  // A row at a token that is not its key's could never be found again.
  if (parts.token != keyspace->partition.TokenOf(parts.key).value) return absl::StatusCode::kInvalidArgument;
  if (!store.hint_for && !state_.CanAcceptWrite(store.row_key)) {
    return absl::StatusCode::kUnavailable;
  }
  if (!store.hint_for && state_.is_cleaning_up() && !turn.layouts.moving() &&
      ReplicaSet::Of(*turn.view(), *keyspace, Token{parts.token}).SlotOf(turn.self) < 0) {
    return absl::StatusCode::kFailedPrecondition;
  }
  // Nor does one that has left keep anything for others.
  if (store.hint_for && state_.is_cleaning_up() && from != turn.self && !turn.layouts.HasMember(turn.self)) {
    return absl::StatusCode::kFailedPrecondition;
  }
  // Who takes a hint with something that may be below the next cut could bring it back after that. (0: no
  // record, which the merge will say.)
  const Timestamp oldest = store.hint_for ? OldestCounter(*store.record) : Timestamp();
  if (!oldest.is_zero() && oldest <= cuts().confirmed) return absl::StatusCode::kFailedPrecondition;
  return absl::StatusCode::kOk;
}

absl::StatusOr<Intake> Replica::Take(const Turn& turn, const std::string& row_key, const RecordBytes& own,
                                     const CutRecord& theirs, ConflictRule rule) {
  // Hints are merged as they came: none of what they hold is at or below a cut.
  if (IsHintKey(row_key)) {
    absl::StatusOr<RecordBytes> merged = MergeBytes(own, theirs.record, rule);
    if (!merged.ok()) return merged.status();
    return Intake{Intake::kTaken, *std::move(merged)};
  }
  absl::StatusOr<Intake> intake = JudgeAndMerge(turn, row_cuts(), row_key, own, theirs, rule);
  if (!intake.ok()) return intake;
  if (intake->verdict == Intake::kHealed) ++rows_healed_;
  if (intake->verdict == Intake::kDisputed && disputed_.size() < kDisputedMax) disputed_.insert(row_key);
  return intake;
}

void Replica::StoreRow(const Turn& turn, FromPeer&& input) {
  const auto& store = std::get<peer::StoreRow>(input.message.body);
  const auto answer = [&](absl::StatusCode code) {
    NoteTime(turn, {input.from, input.message.op}, SlowRow::Work::kStore, store.row_key, input.arrived, code);
    turn.Send(input.from, input.message.op, peer::StoreReply{code});
  };
  // A get's write-back needs no disk if this replica has the record already.
  const bool is_write_back =
      store.repair && input.message.op != 0 && KindOf(input.message.op) == OpKind::kCall;
  if (!disk_.health().ok() && !is_write_back) return answer(disk_.health().code());
  if (const absl::StatusCode code = CheckStore(turn, input.from, store); code != absl::StatusCode::kOk) {
    if (code == absl::StatusCode::kInvalidArgument) ++stores_refused_;
    return answer(code);
  }
  RowKeyParts parts;
  ParseRowKey(store.row_key, parts);
  const ConflictRule rule = turn.view()->Keyspace(parts.keyspace)->conflict;
  const std::string hint_key = store.hint_for ? MakeHintKey(store.hint_for.value, store.row_key) : "";
  const std::string& key = store.hint_for ? hint_key : store.row_key;
  RowTable::Entry* const row = rows_.Find(key);
  if (row == nullptr) {
    const std::string wanted = key;  // it may lie in `input`
    return rows_.Park(wanted, std::move(input), turn.out);
  }
  // Taken all the same: to refuse it would keep the replicas apart for ever.
  if (const Timestamp newest = NewestCounter(*store.record);
      newest > Timestamp::FromMillis(turn.time_ms + drift_ms_)) {
    ++records_from_the_future_;
    if (rule != ConflictRule::kLinearizable) clock_.NoteCounter(newest);
  }
  absl::StatusOr<Intake> intake = Take(turn, key, row->latest, {store.record, store.cut}, rule);
  if (!intake.ok()) {
    ++stores_refused_;
    return answer(intake.status().code());
  }
  if (intake->verdict == Intake::kDisputed) return answer(absl::StatusCode::kUnavailable);
  const bool below = intake->verdict == Intake::kOutdated;
  RecordBytes merged = std::move(intake->row);
  if (!below && !store.hint_for) {
    merged = row_cuts().WithoutCollectible(turn, key, std::move(merged));
    if (IsEmptyRecord(merged)) merged = nullptr;
  }
  if (!disk_.health().ok() && merged != row->committed) return answer(disk_.health().code());
  if (!disk_.HasRoomFor(store, rule, row->latest, merged)) return answer(disk_.room().code());
  if (store.hint_for && !HintFits(turn, key, *row, merged))
    return answer(absl::StatusCode::kResourceExhausted);
  if (!below) NoticeOwnDots(row->latest, store.record);
  // A put may arrive after what has replaced it, and then no commit holds it.
  if (!below && merged != store.record) Remember(turn, *store.record, nullptr);
  // The sender had less than this node, or what is superseded: it learns that here and not by another round.
  // But it is no news that this node has collected the record before the sender has.
  const bool more = store.return_more && !SameRecord(merged, store.record) &&
                    (below || merged != nullptr || row_cuts().WithoutCollectible(turn, key, store.record));
  if (more) {
    turn.Send(input.from, 0,
              peer::StoreRow{.row_key = store.row_key,
                             .record = merged ? merged : EmptyRecord(),
                             .cut = row_cuts().ForRead(store.row_key),
                             .repair = true,
                             .returned_for = input.message.op});
  }
  if (below) return answer(absl::StatusCode::kOutOfRange);
  const bool streamed = KindOf(input.message.op) == OpKind::kMovement;
  RowCommit change = {.asked_by = input.from,
                      .op = input.message.op,
                      .row_key = key,
                      .after = std::move(merged),
                      .more = more,
                      .cause = streamed ? RowCause::kStreamed : RowCause::kMerged,
                      .row = row,
                      .since = input.arrived,
                      .attempt = store.attempt};
  if (store.check != peer::OrderCheck::kNone) CheckOrder(store, change);
  // Also what changes nothing must be durable before it is confirmed.
  if (change.after != row->latest || row->commits_pending != 0) return Commit(turn, std::move(change));
  change.before = row->latest;
  Confirm(turn, change, absl::StatusCode::kOk, /*rows=*/1);
}

// The row is judged as the record arrives. It then has every write that this replica had acknowledged before
// the call began.
void Replica::CheckOrder(const peer::StoreRow& store, RowCommit& change) const {
  change.refilling = refilling() && !state_.CanServeRead(store.row_key, ReadPurpose::kClient);
  if (change.refilling) change.attempt = {};
  // Nearly always the record has seen all that the row has, and is itself the result of the merge.
  if (change.after == store.record || change.row->latest == nullptr) return;
  const VersionVector row = SeenOf(*change.row->latest);
  const VersionVector written = SeenOf(*store.record);
  change.tells_before = !written.Covers(row);
  if (Objects(store.check, row, written.Highest())) change.attempt = {};
}

// Answers the node that has asked for a change, which is now durable or has failed.
void Replica::Confirm(const Turn& turn, const RowCommit& change, absl::StatusCode code, uint32_t rows) {
  NoteTime(turn, {change.asked_by, change.op}, SlowRow::Work::kStore,
           IsHintKey(change.row_key) ? HintedRowKey(change.row_key) : change.row_key, change.since, code);
  peer::StoreReply reply = {code, change.more, rows, change.refilling};
  if (code == absl::StatusCode::kOk) {
    RememberAttempt(turn, change.attempt);
    // If an earlier batch has failed, `before` is now what the disk has, which may be nothing.
    if (change.tells_before && change.before != nullptr)
      reply.unseen = std::make_shared<const std::string>(WithoutValues(*change.before));
  }
  turn.Send(change.asked_by, change.op, std::move(reply));
}

void Replica::Owe(const Turn& turn, NodeId node, const std::string& row_key,
                  const RecordBytes& record) const {
  if (turn.layouts.GaveUp(node) && IsEmptyRecord(record)) return;
  turn.Send(turn.self, 0,
            peer::StoreRow{.row_key = row_key, .record = record, .hint_for = node, .repair = true});
}

// Plain actors need no such care, because a plain write replaces all lower dots anyway.
void Replica::NoticeOwnDots(const RecordBytes& ours, const RecordBytes& theirs) {
  if (ours == theirs || theirs == nullptr) return;
  if (SeenCounter(*theirs, clock_.actor()) > KnownOf(clock_.actor(), ours)) clock_.Retire();
  const Actor second = clock_.second_actor();
  if (second != clock_.actor() && SeenCounter(*theirs, second) > KnownOf(second, ours)) clock_.Retire();
}

void Replica::NoticeOwnDots(const RecordBytes& ours, const CausalContext& claimed) {
  for (const Actor self : {clock_.actor(), clock_.second_actor()}) {
    Timestamp shown = claimed.seen.CounterOf(self);
    if (claimed.own && claimed.own->dot.actor == self) shown = std::max(shown, claimed.own->dot.counter);
    if (shown > KnownOf(self, ours)) clock_.Retire();
  }
}

// What was collected is known, too.
Timestamp Replica::KnownOf(const Actor& actor, const RecordBytes& row) const {
  return std::max(row ? SeenCounter(*row, actor) : Timestamp(), cuts().gc_watermark);
}

void Replica::FetchRow(const Turn& turn, FromPeer&& input) {
  const auto& fetch = std::get<peer::FetchRow>(input.message.body);
  const auto answer = [&](peer::FetchReply reply) {
    NoteTime(turn, {input.from, input.message.op}, SlowRow::Work::kFetch, fetch.row_key, input.arrived,
             reply.code);
    turn.Send(input.from, input.message.op, std::move(reply));
  };
  if (!state_.CanServeRead(fetch.row_key, PurposeOf(input.message.op, fetch)))
    return answer({.code = absl::StatusCode::kUnavailable});
  const std::string hint_key =
      fetch.hint_for ? MakeHintKey(fetch.hint_for.value, fetch.row_key) : std::string();
  const std::string& key = fetch.hint_for ? hint_key : fetch.row_key;
  const RowTable::Entry* row = rows_.Find(key);
  if (row == nullptr) {
    const std::string wanted = key;  // it may lie in `input`
    return rows_.Park(wanted, std::move(input), turn.out);
  }
  // A fallback that holds nothing knows nothing: it must not be taken for a replica that has no such row.
  if (fetch.hint_for && (row->committed == nullptr || IsEmptyRecord(row->committed))) {
    return answer({.code = absl::StatusCode::kNotFound});
  }
  peer::FetchReply reply = {.record = row->committed,
                            .cut = fetch.hint_for ? Timestamp() : row_cuts().ForRead(key)};
  if (refilling()) reply.cut = row_cuts().ForRefilledRanges();
  reply.expects_hints = expected_hints_.any(turn.now.steady);
  if (!fetch.write_id.empty()) Recall(turn, fetch, reply);
  if (fetch.without_values && reply.record != nullptr)
    reply.record = std::make_shared<const std::string>(WithoutValues(*reply.record));
  answer(std::move(reply));
}

// The puts of `record`. Of siblings, only those that `before` had not seen.
void Replica::Remember(const Turn& turn, const std::string& record, const RecordBytes& before) {
  const auto puts = PutsOf(record);
  for (const NamedWrite& put : puts) {
    if (puts.size() == 1 || before == nullptr || SeenCounter(*before, put.dot.actor) < put.dot.counter)
      recent_.Add(put, turn.now.steady);
  }
}

void Replica::Recall(const Turn& turn, const peer::FetchRow& fetch, peer::FetchReply& reply) {
  const Duration memory = turn.now.steady - std::max(recent_.complete_since(), attempts_.complete_since());
  reply.memory_ms = static_cast<uint64_t>(std::max<int64_t>(WholeMillis(memory), 1));
  if (const peer::Attempt* const attempt = attempts_.Find(fetch.write_id))
    reply.attempt = {.limit_ms = attempt->limit_ms, .witnesses = attempt->witnesses};
  const NamedWrite* const write = recent_.Find(fetch.write_id);
  if (write == nullptr) return;
  RecordBytes marked = WithSuperseded(reply.record, *write);
  // Below the cut, the row may have been collected with all that it had seen.
  reply.replaced = marked != reply.record || write->dot.counter <= cuts().gc_watermark;
  reply.below_floor = reply.record != nullptr && MayHaveLostToFloor(SeenOf(*reply.record), write->dot);
  if (fetch.marks) reply.record = std::move(marked);
}

void Replica::FetchPage(const Turn& turn, FromPeer input) const {
  auto& page = std::get<peer::FetchPage>(input.message.body);
  if (!state_.CanServeSpan(page.after, page.end, page.move ? ReadPurpose::kCopy : ReadPurpose::kClient)) {
    return turn.Send(input.from, input.message.op,
                     peer::FetchPageReply{.code = absl::StatusCode::kUnavailable});
  }
  page.rows_max =
      std::clamp<uint32_t>(page.rows_max, 1, page.move ? peer::FetchPage::kMovedRowsMax : ScanCall::kRowsMax);
  page.bytes_max = std::min(page.bytes_max, peer::FetchPage::kBytesMax);
  page.skip_damage = page.move;  // what is passed over comes from others (rebalance.h); a scan is complete
  ReadPage(
      turn,
      {.asked_by = input.from, .op = input.message.op, .page = std::move(page), .arrived = input.arrived});
}

void Replica::ReadPage(const Turn& turn, PageRequest request) const {
  request.layout = turn.layouts.mark();
  request.cut = row_cuts().ForRead(request.page.after, request.page.end);
  if (refilling() && request.for_a_client()) request.cut = row_cuts().ForRefilledRanges();
  request.state_version = state_.version();
  request.expects_hints = request.for_a_client() && expected_hints_.any(turn.now.steady);
  turn.out.page_reads.push_back(std::move(request));
}

void Replica::Write(const Turn& turn, OpId op, const std::string& row_key, RowTable::Entry& row,
                    RecordBytes record) {
  assert(record != nullptr);
  Commit(turn, {.asked_by = turn.self,
                .op = op,
                .row_key = row_key,
                .after = std::move(record),
                .cause = RowCause::kWritten,
                .row = &row,
                .since = turn.now.steady});
}

void Replica::Commit(const Turn& turn, RowCommit change) {
  if (IsHintKey(change.row_key)) hints_.OnCommitBegun(change);
  ++commits_begun_;
  change.before = change.row->latest;
  change.charge = ChargeOf(change);
  bytes_on_the_way_ += change.charge;
  rows_.Change(*change.row, change.after);
  turn.out.commits.push_back(std::move(change));
}

void Replica::RowsCommitted(const Turn& turn, std::span<const RowCommit> rows, absl::StatusCode code) {
  const bool ok = code == absl::StatusCode::kOk;
  for (const RowCommit& row : rows) {  // as RowTable::Expect does
    Prefetch(row.row, sizeof(RowEntry));
    PrefetchHandle(row.before);
    PrefetchHandle(row.after);
  }
  for (const RowCommit& row : rows) {
    if (row.after != nullptr) PrefetchRecord(*row.after);
    rows_.ExpectCommitted(*row.row);
  }
  for (const RowCommit& row : rows) {  // by itself: a count of references would wait for each store
    if (ok && row.after != nullptr) Remember(turn, *row.after, row.before);
  }
  uint32_t unanswered = 0;  // rows that the next answer is for
  for (const RowCommit& row : rows) {
    bytes_on_the_way_ -= row.charge;
    if (IsHintKey(row.row_key)) hints_.OnCommitEnded(row, ok);
    if (ok) {
      rows_.ChangeCommitted(*row.row, row.after);
    } else {
      rows_.ChangeFailed(*row.row);
    }
    if (Erases(row.cause)) erased_.push_back({row.cause, row.op, ok ? RowErased::kDone : RowErased::kFailed});
    if (!row.asked_by) continue;
    ++unanswered;
    if (&row != &rows.back() && AreOfOnePage(turn, row, *(&row + 1))) continue;
    Confirm(turn, row, code, std::exchange(unanswered, 0));
  }
}

void Replica::Committed(const Turn& turn, gyre::Committed batch) {
  // A batch of streamed rows outgrows the processor's cache, so it is prefetched piece by piece.
  constexpr size_t kPieceRows = 64;
  const std::span<const RowCommit> rows = batch.rows;
  commits_ended_ += rows.size();
  probes_.Committed(rows);
  for (size_t i = 0; i < rows.size(); i += kPieceRows)
    RowsCommitted(turn, rows.subspan(i, std::min(kPieceRows, rows.size() - i)), batch.status.code());
  const bool ok = batch.status.ok();
  if (batch.actor) {
    clock_on_its_way_ = false;
    clock_advanced_ = true;  // after a failure too: what waits asks for its lease again
    if (ok) clock_.Persisted(*batch.actor);
  }
  // The rows may lack what this node minted and already sent to others.
  if (!ok && !batch.rows.empty()) clock_.Retire();
}

void Replica::PersistClock(const Turn& turn, Timestamp bound) {
  if (clock_on_its_way_ || !disk_.health().ok()) return;
  clock_.RewindIfAhead(turn.time_ms, drift_ms_);
  if (bound.is_zero() && !clock_.NeedsPersist(turn.time_ms)) return;
  turn.out.actor = clock_.StateToPersist(turn.time_ms, bound, drift_ms_);
  clock_on_its_way_ = true;
}

}  // namespace gyre
