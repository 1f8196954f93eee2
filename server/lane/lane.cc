// A lane: the one loop that turns a node's obligations into I/O.
#include "server/lane/lane.h"

#include <algorithm>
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
    committing_ = false;
    if (!batch->status.ok()) Rebase(now, batch->rows, again_);
  } else if (const auto* row = std::get_if<RowRead>(&input)) {
    --rows_on_disk_;
    ++(row->from_file ? disk_reads_ : cached_reads_);
    taken_bytes_ += BytesRead(row->record);
  } else if (const auto* page = std::get_if<PageRead>(&input)) {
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
      ++cached_reads_;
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
    return request.arrived != Micros{} && now.steady - request.arrived > kPageWaitMax;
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
  size_t bytes = 0;
  const auto end = std::find_if(waiting_.rows.begin(), waiting_.rows.end(), [&](const RowCommit& row) {
    if (bytes > kBatchBytesMax) return true;
    bytes += row.row_key.size() + (row.after ? row.after->size() : 0);
    return false;
  });
  Disk::Batch batch = {.actor = std::exchange(waiting_.actor, std::nullopt),
                       .cuts = std::exchange(waiting_.cuts, std::nullopt),
                       .moves = std::exchange(waiting_.moves, std::nullopt),
                       .refill = std::exchange(waiting_.refill, std::nullopt),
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
  const ExchangeCounters& counters = exchange.counters();
  const auto set = [](auto& to, auto value) { to.store(value, std::memory_order_relaxed); };
  set(runtime_.stats.calls_in_flight, node_.calls_in_flight());
  set(runtime_.stats.peer_messages_refused, node_.peer_messages_refused());
  set(runtime_.stats.row_cache_hits, node_.replica().rows().hits());
  set(runtime_.stats.cached_reads, cached_reads_);
  set(runtime_.stats.disk_reads, disk_reads_);
  set(runtime_.stats.disk_reads_waiting, rows_on_disk_);
  set(runtime_.stats.ranges_compared, counters.ranges_compared);
  set(runtime_.stats.records_compared, counters.records_compared);
  set(runtime_.stats.records_sent, counters.records_sent);
  set(runtime_.stats.repair_bytes_sent, counters.bytes_sent);
  set(runtime_.stats.hash_bytes_sent, counters.hash_bytes);
  set(runtime_.stats.unequal_ranges, exchange.unequal());
  set(runtime_.stats.exchange_busy, exchange.busy());
  runtime_.stats.exchange_rounds.store(counters.rounds, std::memory_order_release);
  LaneStats::Hints hints;
  uint64_t held = 0;
  for (const auto& [node, count] : node_.replica().hints()) {
    hints[node] = {.hints = count.hints, .bytes = count.bytes};
    held += count.hints;
  }
  for (const auto& [node, delivered] : node_.replica().hints_delivered()) hints[node].delivered = delivered;
  set(runtime_.stats.hints_held, held);
  set(runtime_.stats.confirmed, node_.confirmed());
  set(runtime_.stats.abstains, node_.catch_up().abstains());
  set(runtime_.stats.closed, node_.catch_up().closed());
  set(runtime_.stats.rounds_read, node_.consensus().reads);
  set(runtime_.stats.rounds_decided, node_.consensus().decided);
  set(runtime_.stats.rounds_failed, node_.consensus().failed);
  set(runtime_.stats.filling, exchange.filling());
  set(runtime_.stats.dropping, !node_.dropper().done());
  set(runtime_.stats.hints_refused, node_.replica().hints_refused());
  set(runtime_.stats.hints_counted, node_.handoff().counted());
  set(runtime_.stats.clock_offset_ms, node_.stable_cut().clock_offset_ms());
  set(runtime_.stats.clock_is_off, node_.stable_cut().clock_is_off());
  set(runtime_.stats.records_from_the_future, node_.replica().records_from_the_future());
  set(runtime_.stats.stable_cut_ms, MillisOfCounter(node_.replica().cuts().all));
  runtime_.stats.SetSteps(node_.steps());
  PublishMoves(now);
  if (hints != hints_) {
    hints_ = hints;
    runtime_.stats.SetHints(std::move(hints));
  }
  if (node_.stable_cut().blockers() != blockers_) {
    blockers_ = node_.stable_cut().blockers();
    LaneStats::Blockers blockers;
    for (const StableCut::Blocker& each : blockers_) blockers.push_back({each.node, each.why});
    runtime_.stats.SetCutBlockers(std::move(blockers));
  }
}

void Lane::PublishMoves(Now now) {
  const Movement& movement = node_.movement();
  const Refill& refill = node_.refill();
  const auto set = [](auto& to, auto value) { to.store(value, std::memory_order_relaxed); };
  const uint64_t bound = movement.control().bytes_per_second;
  set(runtime_.stats.move_keys_received, node_.moved().keys_received());
  set(runtime_.stats.move_bytes_received, node_.moved().bytes_received());
  set(runtime_.stats.refill_keys_received, node_.refilled().keys_received());
  set(runtime_.stats.refill_bytes_received, node_.refilled().bytes_received());
  set(runtime_.stats.moves_advance, movement.advances());
  set(runtime_.stats.moves_paused, movement.control().paused);
  set(runtime_.stats.move_bytes_per_second, bound == 0 ? Headroom::kRateMax : bound);
  set(runtime_.stats.taken_bytes_per_second, node_.taking().Measured(now.steady));
  set(runtime_.stats.headroom_bytes_per_second, node_.headroom().rate());
  const size_t tasks = movement.tasks().size() + refill.tasks().size();
  // With hundreds of keyspaces, the list would cost more than the rest of a turn.
  constexpr size_t kTasksEachTurnMax = 500;
  const bool same_tasks = std::exchange(moves_published_, tasks) == tasks;
  if (same_tasks && (tasks == 0 || (tasks > kTasksEachTurnMax && now.steady < publish_moves_at_))) return;
  publish_moves_at_ = now.steady + Millis(100);
  LaneStats::Moves moves;
  for (size_t i = 0; i < movement.tasks().size(); ++i)
    moves.push_back(StatsOf(movement.tasks()[i], movement.running(i)));
  for (size_t i = 0; i < refill.tasks().size(); ++i)
    moves.emplace_back(StatsOf(refill.tasks()[i], refill.running(i))).refill = true;
  runtime_.stats.SetMoves(std::move(moves));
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
