// The rounds of an item's queue:
//
//   read ──▶ apply the changes ──▶ replace the row ──▶ answer
//    ▲ │                                 │
//    │ └─▶ a pending lock: wait outside  │
//    └──── pause ◀── another front came between
#include "client/gateways/dynamodb/rows/item_writer.h"

#include <algorithm>
#include <iterator>
#include <span>
#include <utility>

#include "client/gateways/dynamodb/rows/reservation.h"

namespace gyre::dynamodb {
namespace {

using gateway::WriteOrder;

// Each change copies the item, on a thread that has other answers to deliver.
constexpr size_t kRoundBytesMax = 8 << 20;

std::string QueueNameOf(const ItemChange& change) { return change.table->id + change.row_key; }

}  // namespace

class ItemWriter::Queue {
 public:
  Queue(ItemWriter& writer, std::string name)
      : writer_(writer), cluster_(writer.cluster_), name_(std::move(name)), shard_(writer.ShardOf(name_)) {}

  // False if nothing waits. The queue has then ended.
  bool TakeArrivals() {
    const absl::MutexLock lock(&shard_.mutex);
    const auto arrived = shard_.arrivals.find(name_);
    std::ranges::move(arrived->second, std::back_inserter(line_));
    arrived->second.clear();
    if (line_.empty()) shard_.arrivals.erase(arrived);
    return !line_.empty();
  }

  Task<> ServeFirst() {
    served_ = 1;
    Failure failure;
    if (cluster_.now() >= line_.front().give_up_at) {
      failure = ItemIsBusy();
    } else if (line_.front().work != nullptr) {
      failure = co_await Try(std::move(*line_.front().work));
    } else {
      failure = co_await Try(RunRound());
    }
    // A full partition or too large a slot may be the doing of one of them, and clients do not send such a
    // request again.
    if (failure && served_ > 1 &&
        (failure->kind() == Error::Kind::kCollectionFull || failure->kind() == Error::Kind::kValidation)) {
      for (Waiting& waiting : std::span(line_).first(std::exchange(served_, 0))) waiting.goes_alone = true;
    }
    for (Waiting& waiting : TakeServed()) waiting.change.done(failure ? failure : waiting.failure);
  }

 private:
  Task<> RunRound() {
    served_ = Sharing().size();
    // It is chosen before the read, as Replace requires.
    const ItemPlace place = {NewestTable(), line_.front().change.row_key};
    FoundRow found = co_await ReadRow(cluster_, place);
    // Another's reservation does not count, or two gateways would keep each other reserving for ever.
    if (found.lock && !IsReservation(*found.lock)) {
      for (Waiting& waiting : Sharing()) waiting.met_transaction = true;
    }
    if (found.lock) found = co_await Unlocked(cluster_, place, std::move(found));
    if (found.lock) {
      Spawn(writer_.WaitOutside(found.lock->owner, TakeServed()));
      co_return;
    }
    TakeArrivals();
    std::optional<Replacement> plan = ApplyAll(place, found);
    if (!plan) co_return;
    plan->timestamp_floor_ms = std::ranges::max_element(line_, {}, &Waiting::floor_ms)->floor_ms;
    const auto replace =
        std::ranges::any_of(Sharing(), &Waiting::met_transaction) ? ReserveAndReplace : Replace;
    const Replaced replaced = co_await replace(cluster_, place, found, *std::move(plan));
    if (replaced.done()) co_return;
    served_ = 0;
    ++cluster_.counts->write_conflicts;
    co_await PauseAtRandom(cluster_);
  }

  // Nothing if the row can stay as it is.
  std::optional<Replacement> ApplyAll(const ItemPlace& place, const FoundRow& found) {
    const std::span<Waiting> sharing = Sharing();
    Round round(place, found.item, found.expires_at_ms);
    const bool mends = std::ranges::any_of(sharing, [](const Waiting& each) { return each.change.mends; });
    if (mends) round.Mend();
    size_t applied = 0;
    for (size_t bytes = 0; applied < sharing.size() && bytes < kRoundBytesMax; ++applied) {
      Waiting& waiting = sharing[applied];
      bool has_room = true;
      if (waiting.change.apply)
        waiting.failure = Caught([&] { has_room = round.Change(waiting.change.apply(round.item())); });
      if (!has_room) break;
      if (round.item() != nullptr && sharing.size() > 1) bytes += SizeOfItem(*round.item());
    }
    Replacement plan = round.Plan(cluster_.random);
    const bool puts = round.changed() || !plan.entries.added.empty() ||
                      (round.item() != nullptr && plan.expires_at_ms != found.expires_at_ms) ||
                      (mends && HasTraceOfStream(*place.table, found));
    // Without a put, the read is the moment at which all takes effect. It is too early for those that came
    // after it was sent.
    served_ = puts ? applied : std::min(applied, served_);
    return puts ? std::optional(std::move(plan)) : std::nullopt;
  }

  // The first in line, and those that may share its round.
  std::span<Waiting> Sharing() {
    return {line_.begin(), std::max(std::ranges::find_if(line_, &Waiting::goes_alone), line_.begin() + 1)};
  }

  TableRef NewestTable() {
    return std::ranges::max_element(line_, {},
                                    [](const Waiting& each) { return each.change.table->read_at_ms; })
        ->change.table;
  }

  Line TakeServed() {
    const auto end = line_.begin() + static_cast<ptrdiff_t>(std::exchange(served_, 0));
    Line served(std::make_move_iterator(line_.begin()), std::make_move_iterator(end));
    line_.erase(line_.begin(), end);
    return served;
  }

  ItemWriter& writer_;
  Cluster& cluster_;
  const std::string name_;
  Shard& shard_;
  Line line_;
  size_t served_ = 0;  // so many of `line_` are answered when this round ends
};

// The cluster's functions may be set later.
ItemWriter::ItemWriter(Cluster& cluster, Catalog& catalog)
    : cluster_(cluster),
      catalog_(catalog),
      order_([&cluster] { return cluster.now(); },
             [&cluster](auto time, auto task) { cluster.after(time, std::move(task)); }) {}

void ItemWriter::TakeTurn(const Table& table, const std::string& row_key, gateway::Caller caller,
                          WriteOrder::Start start) {
  order_.Begin({.key = std::hash<std::string>()(table.id + row_key), .caller = caller},
               cluster_.now() + kPatience, std::move(start));
}

Failure ItemWriter::RefusalOf(const WriteOrder::Turn& turn) {
  if (turn.verdict == WriteOrder::Verdict::kSend) return std::nullopt;
  if (turn.verdict == WriteOrder::Verdict::kCallerHasLeft) return CallerHasLeft(cluster_);
  return Error(
      Error::Kind::kThrottled,
      "earlier writes of this item are still under way; nothing was changed. Send the request again");
}

void ItemWriter::Submit(ItemChange change) {
  if (change.caller.socket < 0) return Start(std::move(change), /*floor_ms=*/0);
  const auto held = std::make_shared<ItemChange>(std::move(change));
  TakeTurn(*held->table, held->row_key, held->caller, [this, held](const WriteOrder::Turn& turn) {
    if (Failure refusal = RefusalOf(turn)) return held->done(std::move(refusal));
    held->done = [this, turn, done = std::move(held->done)](Failure failure) {
      if (failure && failure->kind() == Error::Kind::kInternal) {
        order_.End(turn, WriteOrder::Outcome::kUnknown,
                   {failure->late_limit_ms(), failure->late_time_left()});
      } else {
        order_.End(turn, failure ? WriteOrder::Outcome::kRefused : WriteOrder::Outcome::kApplied);
      }
      done(std::move(failure));
    };
    Start(std::move(*held), turn.floor_ms);
  });
}

Task<> ItemWriter::AwaitAbandoned(const ItemPlace& place, gateway::Caller caller) {
  if (caller.socket < 0) co_return;
  Awaited<WriteOrder::Turn> started;
  TakeTurn(*place.table, place.row_key, caller, started.Callback());
  const WriteOrder::Turn turn = co_await started;
  if (const Failure refusal = RefusalOf(turn)) throw Error(*refusal);
  order_.End(turn, WriteOrder::Outcome::kRefused);
}

void ItemWriter::Start(ItemChange change, uint64_t floor_ms) {
  // A blind write joins a queue that exists, because it would only spoil that queue's put.
  if (change.is_blind && change.table->indexes.empty() && !change.table->stream &&
      !HasQueue(QueueNameOf(change))) {
    Spawn(Overwrite(cluster_, {change.table, std::move(change.row_key)}, change.apply(nullptr), floor_ms),
          std::move(change.done));
  } else {
    Enqueue({std::move(change), cluster_.now() + kPatience, floor_ms});
  }
}

Task<> ItemWriter::InTurn(const ItemPlace& place, Task<> work) {
  Awaited<Failure> ended;
  Enqueue({.change = {.table = place.table, .row_key = place.row_key, .done = ended.Callback()},
           .give_up_at = cluster_.now() + kPatience,
           .work = &work,
           .goes_alone = true});
  const Failure failure = co_await ended;
  if (failure) throw Error(*failure);
}

void ItemWriter::Enqueue(Waiting waiting) {
  std::string name = QueueNameOf(waiting.change);
  Shard& shard = ShardOf(name);
  {
    const absl::MutexLock lock(&shard.mutex);
    const auto [arrived, is_new] = shard.arrivals.try_emplace(name);
    arrived->second.push_back(std::move(waiting));
    if (!is_new) return;
  }
  Spawn(Serve(std::move(name)));
}

Task<> ItemWriter::Serve(std::string name) {
  Queue queue(*this, std::move(name));
  while (queue.TakeArrivals()) co_await queue.ServeFirst();
}

Task<> ItemWriter::WaitOutside(LockOwner owner, Line line) {
  // Many short transactions must not keep a write waiting for longer than one slow transaction may.
  const Instant until = std::ranges::min_element(line, {}, &Waiting::give_up_at)->give_up_at;
  const Failure failure = co_await Try(AwaitVerdict(cluster_, catalog_, owner, until, until - kPatience));
  for (Waiting& waiting : line) failure ? waiting.change.done(failure) : Enqueue(std::move(waiting));
}

bool ItemWriter::HasQueue(const std::string& name) {
  Shard& shard = ShardOf(name);
  const absl::MutexLock lock(&shard.mutex);
  return shard.arrivals.contains(name);
}

ItemWriter::Shard& ItemWriter::ShardOf(const std::string& name) {
  return shards_[std::hash<std::string>()(name) % shards_.size()];
}

}  // namespace gyre::dynamodb
