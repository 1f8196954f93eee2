// The rounds of an item's queue:
//
//   read ──▶ evaluate ──▶ put new index entries ──▶ put the item ──▶ answer, and delete old entries
//     ▲                                                  │
//     └──────────── pause ◀── another front came between ┘
#include "client/dynamodb/table/item_writer.h"

#include <algorithm>
#include <iterator>
#include <utility>

#include "client/dynamodb/item/item_codec.h"
#include "client/dynamodb/table/entries.h"

namespace gyre::dynamodb {
namespace {

constexpr std::chrono::seconds kOutbidForAtMost{5};
constexpr uint64_t kPauseMicrosMax = 4000;
constexpr size_t kRoundBytesMax =
    8 << 20;  // each change copies the item, on a thread that has other answers to deliver

// Puts `value`, or deletes the row if there is none.
void WriteRow(Client& client, const Table& table, std::string row_key, std::optional<std::string> value,
              uint64_t expires_at_ms, std::optional<uint64_t> if_version,
              std::function<void(const absl::Status&)> done) {
  auto take = [done = std::move(done)](const auto& result) { done(result.status()); };
  if (!value)
    return client.AsyncDelete(
        std::move(row_key),
        {.keyspace = table.keyspace(), .if_version = if_version, .not_after_ms = table.write_deadline_ms()},
        std::move(take));
  client.AsyncPut(std::move(row_key), *std::move(value),
                  {.keyspace = table.keyspace(),
                   .expires_at_ms = expires_at_ms,
                   .if_version = if_version,
                   .not_after_ms = table.write_deadline_ms()},
                  std::move(take));
}

Failure FailureOfWrite(const absl::Status& status) {
  return status.ok() ? std::nullopt : Failure(ErrorOf(status, /*may_have_written=*/true));
}

// Nobody waits for it. An entry that stays is never shown, and the hourly walk deletes it.
void DeleteEntries(Client& client, const std::vector<IndexEntry>& entries) {
  for (const IndexEntry& entry : entries)
    client.AsyncDelete(entry.key, {.keyspace = entry.keyspace}, [](const absl::StatusOr<DeleteResult>&) {});
}

}  // namespace

class ItemWriter::Round : public std::enable_shared_from_this<Round> {
 public:
  Round(ItemWriter& writer, std::string queue)
      : writer_(writer),
        client_(writer.cluster_.client),
        queue_(std::move(queue)),
        shard_(writer.ShardOf(queue_)) {}

  // Begins a round for what waits, or removes the queue if nothing does.
  void Read() {
    {
      const std::lock_guard lock(shard_.mutex);
      const auto waiting = shard_.queues.find(queue_);
      if (waiting->second.empty()) return shard_.queues.erase(waiting);
      before_read_ = waiting->second.size();
      table_ = waiting->second.front().change.table;
      row_key_ = waiting->second.front().change.row_key;
    }
    client_.AsyncGet(
        row_key_, {.keyspace = table_->keyspace()},
        [self = shared_from_this()](absl::StatusOr<GetResult> row) { self->Evaluate(std::move(row)); });
  }

 private:
  void Evaluate(absl::StatusOr<GetResult> row) {
    {
      const std::lock_guard lock(shard_.mutex);
      taken_.swap(shard_.queues.at(queue_));
    }
    std::optional<StoredItem> stored;
    if (Failure failure = Caught([&] {
          if (!row.ok()) throw ErrorOf(row.status());
          if (row->found()) stored = DecodeItem(row->values.front().bytes);
        })) {
      return Answer(before_read_, failure);
    }
    version_ = row->version();
    const StoredItem* const before = stored ? &*stored : nullptr;
    std::optional<Item> changed_to;
    const bool changed = ApplyAll(before, changed_to);
    mends_ = std::ranges::any_of(taken_, [](const Waiting& each) { return each.change.mends; });
    const Item* const after =
        changed ? (changed_to ? &*changed_to : nullptr) : (stored ? &stored->item : nullptr);
    const uint64_t expired_at_ms = stored ? row->values.front().expires_at_ms : 0;
    expires_at_ms_ = after != nullptr && (changed || mends_) ? table_->ExpiryOf(*after) : expired_at_ms;
    entries_ = PlanEntries(*table_, row_key_, before, after, expires_at_ms_ != expired_at_ms);
    // Without a put, the read is the moment at which all takes effect. It is too early for those that came
    // after it was sent.
    if (!changed && entries_.added.empty() && expires_at_ms_ == expired_at_ms)
      return Answer(before_read_, std::nullopt);
    PutEntries(after == nullptr ? std::nullopt : std::optional(EncodeItem(*after, entries_.tags)));
  }

  // Returns whether any change made a difference; then `item` is the result of all.
  bool ApplyAll(const StoredItem* before, std::optional<Item>& item) {
    const Item* current = before == nullptr ? nullptr : &before->item;
    bool changed = false;
    size_t bytes = 0;
    size_t applied = 0;
    for (; applied < taken_.size() && bytes < kRoundBytesMax && (applied == 0 || !taken_.front().goes_alone);
         ++applied) {
      Waiting& waiting = taken_[applied];
      if (waiting.change.table->read_at_ms > table_->read_at_ms) table_ = waiting.change.table;
      waiting.failure = Caught([&] {
        std::optional<Item> next = waiting.change.apply(current);
        if (next ? current != nullptr && *next == *current : current == nullptr) return;
        item = std::move(next);
        current = item ? &*item : nullptr;
        changed = true;
      });
      if (current != nullptr && taken_.size() > 1) bytes += SizeOfItem(*current);
    }
    PutBackFrom(applied);
    return changed;
  }

  // `value`: of the item's row, which is written next; nothing if it is deleted.
  void PutEntries(std::optional<std::string> value) {
    if (entries_.added.empty()) return PutItem(std::move(value));
    const auto each_done =
        AfterAll(entries_.added.size(),
                 [self = shared_from_this(), value = std::move(value)](const Failure& failure) mutable {
                   if (!failure) return self->PutItem(std::move(value));
                   DeleteEntries(self->client_, self->entries_.added);
                   self->Answer(self->taken_.size(), failure);
                 });
    for (const IndexEntry& entry : entries_.added) {
      // The items that fill a new index exist already, so a limit cannot refuse them.
      client_.AsyncPut(entry.key, row_key_,
                       {.keyspace = entry.keyspace,
                        .expires_at_ms = ExpiryOfEntry(expires_at_ms_),
                        .beyond_partition_limit = mends_},
                       [each_done](const absl::StatusOr<PutResult>& put) {
                         each_done(put.ok() ? Failure() : ErrorOf(put.status()));
                       });
    }
  }

  void PutItem(std::optional<std::string> value) {
    WriteRow(client_, *table_, row_key_, std::move(value), expires_at_ms_, version_,
             [self = shared_from_this()](const absl::Status& status) { self->Written(status); });
  }

  void Written(const absl::Status& status) {
    if (!OutcomeUnknown(status)) DeleteEntries(client_, status.ok() ? entries_.removed : entries_.added);
    if (!absl::IsAborted(status) || ReasonOf(status) == Reason::kTooLate)
      return Answer(taken_.size(), FailureOfWrite(status));
    ++writer_.conflicts_;
    const auto now = std::chrono::steady_clock::now();
    const auto patient =
        std::ranges::find_if(taken_, [&](const Waiting& each) { return each.give_up_at > now; });
    PutBackFrom(static_cast<size_t>(patient - taken_.begin()));
    for (const Waiting& waiting : taken_)
      waiting.change.done(Error(Error::Kind::kThrottled,
                                "other writers kept changing this item for five seconds; nothing was "
                                "changed. Send the request again"));
    writer_.cluster_.after(std::chrono::microseconds(RandomWord() % kPauseMicrosMax),
                           [next = Next()] { next->Read(); });
  }

  // Answers the first `count`, each with its own outcome unless the round has failed. The others wait for the
  // next round.
  void Answer(size_t count, const Failure& failure) {
    // A full partition may be the doing of one of them, and clients do not send such a request again.
    if (failure && failure->kind() == Error::Kind::kCollectionFull && count > 1) {
      for (Waiting& waiting : taken_) waiting.goes_alone = true;
      count = 0;
    }
    PutBackFrom(count);
    for (Waiting& waiting : taken_) waiting.change.done(failure ? failure : waiting.failure);
    Next()->Read();
  }

  void PutBackFrom(size_t place) {
    if (place >= taken_.size()) return;
    const auto first = taken_.begin() + static_cast<ptrdiff_t>(place);
    const std::lock_guard lock(shard_.mutex);
    std::deque<Waiting>& queue = shard_.queues.at(queue_);
    queue.insert(queue.begin(), std::make_move_iterator(first), std::make_move_iterator(taken_.end()));
    taken_.erase(first, taken_.end());
  }

  std::shared_ptr<Round> Next() { return std::make_shared<Round>(writer_, queue_); }

  ItemWriter& writer_;
  Client& client_;
  const std::string queue_;
  Shard& shard_;
  TableRef table_;  // the newest description that any of its changes has
  std::string row_key_;
  size_t before_read_ = 0;  // so many had arrived when the read was sent
  std::deque<Waiting> taken_;
  uint64_t version_ = 0;
  bool mends_ = false;
  uint64_t expires_at_ms_ = 0;  // that the item is to have
  EntryChanges entries_;
};

ItemWriter::Shard& ItemWriter::ShardOf(const std::string& queue) {
  return shards_[std::hash<std::string>()(queue) % shards_.size()];
}

void ItemWriter::Submit(ItemChange change) {
  std::string queue = change.table->id + change.row_key;
  Shard& shard = ShardOf(queue);
  std::unique_lock lock(shard.mutex);
  // A blind write joins a queue that exists, because it would only spoil that queue's put.
  if (change.is_blind && change.table->indexes.empty() && !shard.queues.contains(queue)) {
    lock.unlock();
    const std::optional<Item> item = change.apply(nullptr);
    return WriteRow(
        cluster_.client, *change.table, std::move(change.row_key),
        item ? std::optional(EncodeItem(*item, {})) : std::nullopt, item ? change.table->ExpiryOf(*item) : 0,
        std::nullopt,
        [done = std::move(change.done)](const absl::Status& status) { done(FailureOfWrite(status)); });
  }
  const auto [waiting, is_new] = shard.queues.try_emplace(queue);
  waiting->second.push_back({std::move(change), std::chrono::steady_clock::now() + kOutbidForAtMost});
  lock.unlock();
  if (is_new) std::make_shared<Round>(*this, std::move(queue))->Read();
}

}  // namespace gyre::dynamodb
