// A lane: the one loop that turns a node's obligations into I/O.
#include "server/lane/lane.h"

#include <algorithm>
#include <cassert>
#include <iterator>
#include <span>
#include <utility>

namespace gyre {
namespace {

// Leaves `from` empty. It is handed over whole where that can be, and gets room for as much again.
template <typename T>
void Append(std::vector<T>& from, std::vector<T>& to) {
  if (!to.empty()) {
    to.insert(to.end(), std::make_move_iterator(from.begin()), std::make_move_iterator(from.end()));
    from.clear();
  } else if (!from.empty()) {
    to.swap(from);
    from.reserve(to.size());
  }
}

// The end of the rows that begin within the first `bytes_max` bytes.
std::vector<RowCommit>::iterator RowsWithin(std::vector<RowCommit>& rows, size_t bytes_max) {
  size_t bytes = 0;
  return std::find_if(rows.begin(), rows.end(), [&](const RowCommit& row) {
    if (bytes > bytes_max) return true;
    bytes += row.row_key.size() + (row.after ? row.after->size() : 0);
    return false;
  });
}

MoveStats StatsOf(const MoveTask& task, bool running) {
  using State = MoveStats::State;
  const MoveProgress& progress = task.progress;
  return {.from = progress.source ? progress.source : task.leaver,
          .keyspace = task.keyspace,
          .range = task.range,
          .keys_done = progress.keys,
          .bytes_done = progress.bytes,
          .fraction_done = task.FractionDone(),
          .state = progress.done ? State::kDone
                   : running     ? State::kRunning
                                 : State::kWaiting};
}

}  // namespace

void Lane::Turn(std::vector<Input>& inputs) {
  const Now now = runtime_.clock.Read();
  looks_ = read_bytes_ = 0;
  Settle(now, inputs);
  node_.Tick(now, out_);
  Collect(now, to_self_);
  Settle(now, to_self_);
  StartCommit();
  Publish(now);  // before anybody is told
  SendAll();
  if (taken_bytes_ > 0) runtime_.disk.RowsTaken(std::exchange(taken_bytes_, 0));
}

// Steps the core until nothing that it can do by itself is left.
void Lane::Settle(Now now, std::vector<Input>& inputs) {
  do {
    for (size_t i = 0; i < inputs.size(); ++i) {
      if (i % kExpected == 0)
        node_.Expect(std::span(inputs).subspan(i, std::min(kExpected, inputs.size() - i)));
      Arrived(now, inputs[i]);
      node_.Step(now, std::move(inputs[i]), out_);
    }
    inputs.clear();
    ReadRows(now);
    ReadPages(now);
    Collect(now, again_);
    inputs.swap(again_);
  } while (!inputs.empty());
}

// What the disk was asked for has ended.
void Lane::Arrived(Now now, const Input& input) {
  if (const auto* batch = std::get_if<Committed>(&input)) {
    assert(committing_);  // one batch at a time, so that changes of a row reach the disk in their order
    committing_ = false;
    if (!batch->status.ok()) Rebase(now, batch->rows, again_);
    if (batch->status.ok() && RowsWithin(waiting_.rows, kLargeBatchBytes) != waiting_.rows.end())
      StartCommit();
  } else if (const auto* row = std::get_if<RowRead>(&input)) {
    assert(rows_on_disk_ > 0);
    --rows_on_disk_;
    ++(row->from_file ? numbers_.disk_reads : numbers_.cached_reads);
    taken_bytes_ += BytesRead(row->record);
  } else if (const auto* page = std::get_if<PageRead>(&input)) {
    assert(PagesOf(page->request).reading > 0);
    --PagesOf(page->request).reading;
  }
}

// A batch failed: what waits was made on top of it, and goes on top of what the disk holds instead.
void Lane::Rebase(Now now, const std::vector<RowCommit>& failed, std::vector<Input>& to_self) {
  Collect(now, to_self);
  absl::flat_hash_map<std::string_view, RecordBytes> on_disk;
  for (const RowCommit& row : failed) on_disk.try_emplace(row.row_key, row.before);
  for (RowCommit& row : waiting_.rows) {
    const auto found = on_disk.find(row.row_key);
    if (found == on_disk.end()) continue;
    row.before = found->second;
    on_disk.erase(found);  // the next change of this row is on top of this one
  }
}

// What the caches hold is stepped at once, and may ask for more rows.
void Lane::ReadRows(Now now) {
  std::vector<std::string> missed;
  for (;;) {
    std::ranges::move(out_.reads, std::back_inserter(rows_));
    out_.reads.clear();
    if (rows_.empty() || read_bytes_ >= kReadBytesMax) break;
    std::string row_key = std::move(rows_.front());
    rows_.pop_front();
    const bool looks = ++looks_ <= kLooksMax || runtime_.disk.ReadsWait();
    if (auto record = looks ? runtime_.disk.ReadCachedRow(row_key) : std::nullopt) {
      ++numbers_.cached_reads;
      read_bytes_ += BytesRead(*record);
      node_.Step(now, RowRead{std::move(row_key), *std::move(record)}, out_);
    } else {
      missed.push_back(std::move(row_key));
    }
  }
  if (missed.empty()) return;
  rows_on_disk_ += missed.size();
  runtime_.disk.ReadRows(std::move(missed));
}

void Lane::ReadPages(Now now) {
  // Else a backlog would be read for callers that have given up, while their retries add to it.
  const auto overdue = [&](const PageRequest& request) {
    return request.arrived != Instant() && now.steady - request.arrived > kPageWaitMax;
  };
  for (Pages* const pages : {&clients_pages_, &other_pages_}) {
    // A rebalance would take UNAVAILABLE for a node that fills, and turn to another.
    const absl::StatusCode busy =
        pages == &clients_pages_ ? absl::StatusCode::kUnavailable : absl::StatusCode::kResourceExhausted;
    for (auto& waiting = pages->waiting; !waiting.empty() && overdue(waiting.front()); waiting.pop_front())
      node_.Step(now, PageRead{std::move(waiting.front()), {.code = busy}}, out_);
  }
  for (PageRequest& request : out_.page_reads) PagesOf(request).waiting.push_back(std::move(request));
  out_.page_reads.clear();
  for (Pages* const pages : {&clients_pages_, &other_pages_}) {
    for (; !pages->waiting.empty() && pages->reading < pages->reading_max; pages->waiting.pop_front()) {
      ++pages->reading;
      runtime_.disk.ReadPage(std::move(pages->waiting.front()));
    }
  }
}

// Sorts the outbox by where things go. What is addressed to this node comes back as its own input.
void Lane::Collect(Now now, std::vector<Input>& to_self) {
  for (Outbox::Send& send : out_.sends) {
    if (send.to == self_ && IsPlainConfirmation(send.message)) {
      const auto* const last = to_self.empty() ? nullptr : std::get_if<Confirmations>(&to_self.back());
      if (last == nullptr || last->layout != node_.mark())
        to_self.push_back(Confirmations{self_, node_.mark()});
      std::get<Confirmations>(to_self.back()).ops.push_back(send.message.op);
      continue;
    }
    if (send.to == self_) {
      to_self.push_back(FromPeer{self_, node_.mark(), std::move(send.message), now.steady});
      continue;
    }
    std::vector<Message>& batch = to_peers_[send.to];
    if (batch.empty()) {
      peers_.push_back(send.to);
      batch.reserve(out_.sends.size() / to_peers_.size());
    }
    batch.push_back(std::move(send.message));
  }
  out_.sends.clear();
  Append(out_.replies, replies_);
  Append(out_.commits, waiting_.rows);
  if (out_.actor) waiting_.actor = std::exchange(out_.actor, std::nullopt);
  if (out_.cuts) waiting_.cuts = std::exchange(out_.cuts, std::nullopt);
  if (out_.moves) waiting_.moves = std::exchange(out_.moves, std::nullopt);
  if (out_.refill) waiting_.refill = std::exchange(out_.refill, std::nullopt);
  if (out_.orphans) waiting_.orphans = std::exchange(out_.orphans, std::nullopt);
  if (out_.voter) waiting_.voter = std::exchange(out_.voter, std::nullopt);
  std::move(out_.stale.begin(), out_.stale.end(), std::back_inserter(waiting_.stale));
  out_.stale.clear();
  waiting_.filled = waiting_.filled || std::exchange(out_.filled, false);
  for (SumRequest& request : out_.sum_reads) runtime_.disk.ReadSums(std::move(request));
  out_.sum_reads.clear();
  if (out_.layout_wanted_from) layout_wanted_from_ = std::exchange(out_.layout_wanted_from, {});
}

void Lane::StartCommit() {
  if (committing_ || waiting_.empty()) return;
  const auto end = RowsWithin(waiting_.rows, kBatchBytesMax);
  Disk::Batch batch = {.actor = std::exchange(waiting_.actor, std::nullopt),
                       .cuts = std::exchange(waiting_.cuts, std::nullopt),
                       .moves = std::exchange(waiting_.moves, std::nullopt),
                       .refill = std::exchange(waiting_.refill, std::nullopt),
                       .orphans = std::exchange(waiting_.orphans, std::nullopt),
                       .voter = std::exchange(waiting_.voter, std::nullopt),
                       .stale = std::exchange(waiting_.stale, {}),
                       .filled = std::exchange(waiting_.filled, false)};
  if (end == waiting_.rows.end()) {
    batch.rows.swap(waiting_.rows);
  } else {
    batch.rows.assign(std::make_move_iterator(waiting_.rows.begin()), std::make_move_iterator(end));
    waiting_.rows.erase(waiting_.rows.begin(), end);
  }
  committing_ = true;
  runtime_.disk.Commit(std::move(batch));
}

void Lane::Publish(Now now) {
  const Exchange& exchange = node_.exchange();
  numbers_.calls_in_flight = node_.calls_in_flight();
  numbers_.peer_messages_refused = node_.peer_messages_refused();
  numbers_.row_cache_hits = node_.replica().rows().hits();
  numbers_.disk_reads_waiting = rows_on_disk_;
  numbers_.unequal_ranges = exchange.unequal();
  numbers_.repair_busy = exchange.busy();
  numbers_.repair = exchange.counters();
  NodeNumbers::Hints hints;
  uint64_t held = 0;
  for (const auto& [node, count] : node_.replica().hints().by_node()) {
    hints[node] = {.hints = count.hints, .bytes = count.bytes};
    held += count.hints;
  }
  for (const auto& [node, delivered] : node_.replica().hints().delivered()) hints[node].delivered = delivered;
  numbers_.hints_held = held;
  numbers_.confirmed = node_.confirmed();
  numbers_.released = node_.restarts().stopping() && node_.restarts().released();
  numbers_.stopping_peers = node_.restarts().stopping_peers();
  numbers_.abstains = node_.voter_recovery().abstains();
  numbers_.closed = node_.voter_recovery().closed();
  numbers_.awaited_rebuilds = node_.awaited_rebuilds();
  numbers_.watch = node_.feed().numbers();
  numbers_.consensus = node_.consensus();
  numbers_.filling = node_.replica().refilling();
  numbers_.dropping = !node_.cleanup().done();
  numbers_.rows_healed = node_.replica().rows_healed();
  numbers_.hints_refused = node_.replica().hints().refused();
  numbers_.hints_counted = node_.handoff().counted();
  numbers_.clock_offset_ms = node_.cluster_clock().offset_ms();
  numbers_.clock_is_off = node_.cluster_clock().is_off();
  numbers_.clock_is_checked = node_.clock().checked();
  const auto ahead = [time_ms = node_.TimeMs(now)](Timestamp counter, uint64_t tolerance_ms) {
    return counter.millis() > time_ms + tolerance_ms ? counter.millis() - time_ms : 0;
  };
  const Timestamp cut = node_.replica().watermarks().write_bound();
  numbers_.cut_ahead_ms = ahead(cut, 2 * node_.clock().drift_ms);
  numbers_.timestamps_ahead_ms = ahead(std::max(cut, node_.replica().clock().newest()), 60'000);
  numbers_.time_of_day_offset_ms =
      static_cast<int64_t>(node_.TimeMs(now)) - WholeMillis(now.steady.time_since_epoch());
  numbers_.records_from_the_future = node_.replica().records_from_the_future();
  numbers_.stable_cut_ms = node_.replica().cuts().gc_watermark.millis();
  numbers_.cut_is_suspended = node_.cut_is_suspended();
  numbers_.steps = node_.steps();
  CountMoves(now);
  if (hints != *numbers_.hints) numbers_.hints = std::make_shared<const NodeNumbers::Hints>(std::move(hints));
  if (const auto& blockers = node_.gc_blockers(); blockers != *numbers_.cut_blockers)
    numbers_.cut_blockers = std::make_shared<const NodeNumbers::Blockers>(blockers);
  runtime_.stats.Publish(numbers_);
}

void Lane::CountMoves(Now now) {
  const Rebalance& movement = node_.rebalance();
  const Refill& refill = node_.refill();
  const uint64_t bound = movement.control().bytes_per_second;
  numbers_.move_keys_received = node_.moved().keys_received();
  numbers_.move_bytes_received = node_.moved().bytes_received();
  numbers_.refill_keys_received = node_.refilled().keys_received();
  numbers_.refill_bytes_received = node_.refilled().bytes_received();
  numbers_.moves_advance = movement.advances();
  numbers_.moves_paused = movement.control().paused;
  numbers_.move_bytes_per_second = bound == 0 ? Headroom::kRateMax : bound;
  numbers_.taken_bytes_per_second = node_.taking().Measured(now.steady);
  numbers_.headroom_bytes_per_second = node_.headroom().rate();
  const size_t tasks = movement.tasks().size() + refill.tasks().size();
  // With hundreds of keyspaces, the list would cost more than the rest of a turn.
  constexpr size_t kTasksEachTurnMax = 500;
  const bool same_tasks = numbers_.moves->size() == tasks;
  if (same_tasks && (tasks == 0 || (tasks > kTasksEachTurnMax && now.steady < publish_moves_at_))) return;
  publish_moves_at_ = now.steady + Millis(100);
  NodeNumbers::Moves moves;
  for (size_t i = 0; i < movement.tasks().size(); ++i)
    moves.push_back(StatsOf(movement.tasks()[i], movement.running(i)));
  for (size_t i = 0; i < refill.tasks().size(); ++i)
    moves.emplace_back(StatsOf(refill.tasks()[i], refill.running(i))).refill = true;
  numbers_.moves = std::make_shared<const NodeNumbers::Moves>(std::move(moves));
}

void Lane::SendAll() {
  for (const NodeId peer : peers_) {
    runtime_.network.Send(peer, node_.mark(), std::exchange(to_peers_[peer], {}));
  }
  peers_.clear();
  if (!replies_.empty()) runtime_.network.Reply(std::exchange(replies_, {}));
  if (!out_.slow.empty()) runtime_.slow.Took(std::exchange(out_.slow, {}));
  if (layout_wanted_from_) runtime_.network.WantLayout(std::exchange(layout_wanted_from_, {}));
}

}  // namespace gyre
