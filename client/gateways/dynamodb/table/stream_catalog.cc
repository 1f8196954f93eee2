// Reads, caches and changes the descriptions of streams.
#include "client/gateways/dynamodb/table/stream_catalog.h"

#include <absl/strings/numbers.h>
#include <algorithm>
#include <utility>

#include "client/common/dynamodb/format/slot.h"

namespace gyre::dynamodb {
namespace {

constexpr std::chrono::seconds kStreamCachedFor{1};
constexpr size_t kStreamsCachedMax = 1024;
constexpr uint64_t kHorizonMarginMs = 60'000;  // longer than a description is in use
constexpr int kNoteAttemptsMax = 4;
constexpr uint64_t kLateNoteMs = kHourMs + 60'000;
constexpr uint64_t kFreshSlotMs = 600'000;  // well within the hour by which slots outlast notes
constexpr uint64_t kFreshSlotsPerPage = 256;
constexpr int kFreshPagesMax = 64;

Task<std::vector<uint64_t>> ReadCounters(Cluster& cluster, const StreamShape& stream) {
  std::vector<uint64_t> counters;
  for (uint8_t shard = 0; shard < stream.shards; ++shard) {
    const ShardCounter counter = co_await ReadCounter(cluster, stream, shard);
    counters.push_back(counter.last_slot);
  }
  co_return counters;
}

// After a day without gateways, writers may be faster than the first note. If that counted their slots, their
// records would be trimmed at once. So this lowers `counter` to just before them.
Task<> LeaveOutFreshSlots(Cluster& cluster, const Stream& stream, uint8_t shard, uint64_t now_ms,
                          uint64_t& counter) {
  const uint64_t noted = stream.notes.back().counters[shard];
  SlotName next = {stream.id, shard, counter};
  for (int pages = 0; pages < kFreshPagesMax && next.number > noted; ++pages) {
    SlotName first = next;
    first.number = std::max(noted + 1, next.number - next.number % kFreshSlotsPerPage);
    const RangeOptions range = {.keyspace = kStreamsKeyspace,
                                .from = SlotKeyOf(first),
                                .to = SlotKeyOf(next) + '\0',
                                .reverse = true};
    const ScanPage page = OrThrow(co_await RangeOfKeys(cluster, range, ""));
    if (page.rows.empty() && pages > 0) co_return;  // these have expired
    for (auto row = page.rows.begin(); row != page.rows.end() && next.number >= first.number; --next.number) {
      if (row->key != SlotKeyOf(next)) continue;
      const std::optional<Slot> slot = DecodeSlot((row++)->values.front().bytes);
      if (!slot || slot->made_ms + kFreshSlotMs < now_ms) co_return;
      // A void slot may have been put at any time, so its age says nothing.
      if (slot->state != Slot::State::kVoid) counter = next.number - 1;
    }
    if (page.next_cursor.empty()) next.number = first.number - 1;
  }
}
static_assert(kSlotsPerBlock % kFreshSlotsPerPage == 0, "a range must lie within one block");

bool IsNoteLate(const Stream& stream, uint64_t now_ms) {
  return stream.notes.back().at_ms + kLateNoteMs <= now_ms && !stream.ClosesBy(now_ms);
}

Task<std::vector<uint64_t>> CountersToNote(Cluster& cluster, const Stream& stream, uint64_t now_ms) {
  std::vector<uint64_t> counters = co_await ReadCounters(cluster, stream);
  if (!IsNoteLate(stream, now_ms)) co_return counters;
  for (uint8_t shard = 0; shard < stream.shards; ++shard)
    co_await LeaveOutFreshSlots(cluster, stream, shard, now_ms, counters[shard]);
  co_return counters;
}

}  // namespace

Task<ShardCounter> ReadCounter(Cluster& cluster, const StreamShape& stream, uint8_t shard) {
  const std::string key = CounterKeyOf(stream.id, shard);
  const GetResult row = co_await GetKey(cluster, kStreamsKeyspace, key);
  ShardCounter counter = {.read_at = {TimeOf(row), cluster.now()}};
  if (row.found() && !absl::SimpleAtoi(row.values.front().bytes, &counter.last_slot))
    throw Error(Error::Kind::kInternal,
                Join("the key ", key, " of ", kStreamsKeyspace,
                     " is not a number. Another program may have written to that keyspace"));
  co_return counter;
}

Task<GetResult> StreamCatalog::Get(const std::string& id) {
  return GetKey(cluster_, kCatalogKeyspace, kStreamsPartition + id);
}

Task<> StreamCatalog::Put(const Stream& stream, uint64_t if_version) {
  const PutOptions options = {.keyspace = kCatalogKeyspace, .if_version = if_version};
  const InternalWrite internal = {.counts_as_delete = stream.closes_at_ms != 0};
  const Written put =
      co_await WriteKey(cluster_, kStreamsPartition + stream.id, EncodeStream(stream), options, internal);
  if (!put.ok() && !put.outbid()) throw ErrorOf(put.status);
}

StreamRef StreamCatalog::Recall(const std::string& id) {
  const absl::MutexLock lock(&mutex_);
  const auto found = cache_.find(id);
  return found == cache_.end() || cluster_.now() - found->second.asked_at > kStreamCachedFor
             ? nullptr
             : found->second.stream;
}

void StreamCatalog::Remember(Entry entry) {
  const absl::MutexLock lock(&mutex_);
  if (cache_.size() >= kStreamsCachedMax) cache_.clear();
  if (Entry& cached = cache_[entry.stream->id]; cached.asked_at <= entry.asked_at) cached = std::move(entry);
}

Task<StreamRef> StreamCatalog::Cached(std::string id) {
  StreamRef stream = Recall(id);
  if (stream == nullptr) stream = co_await Read(std::move(id));
  co_return stream;
}

Task<StreamRef> StreamCatalog::Read(std::string id) {
  for (int attempt = 0; attempt < kNoteAttemptsMax; ++attempt) {
    const Instant asked_at = cluster_.now();
    const GetResult row = co_await Get(id);
    if (!row.found()) co_return nullptr;
    const auto stream = std::make_shared<const Stream>(DecodeStream(row.values.front().bytes));
    if (stream->IsOverAt(TimeOf(row))) co_return nullptr;
    if (!stream->is_rolling_over && stream->HorizonAt(row.now_ms + kHorizonMarginMs) != nullptr) {
      Remember({stream, asked_at});
      co_return stream;
    }
    co_await AddNote(id);  // the gateway that should do so may be dead
  }
  throw Error(Error::Kind::kThrottled,
              "other gateways keep changing the description of this stream; send the request again");
}

Task<> StreamCatalog::AddNote(std::string id) {
  const GetResult row = co_await Get(id);
  if (!row.found()) co_return;
  Stream stream = DecodeStream(row.values.front().bytes);
  const uint64_t now_ms = TimeOf(row);
  if (!stream.NeedsNoteAt(now_ms)) co_return;
  std::vector<uint64_t> counters;
  const Failure failure = co_await Try(Into(counters, CountersToNote(cluster_, stream, now_ms)));
  if (failure) {
    // One counter or slot without a majority must not hold up the readers of all shards.
    if (std::exchange(stream.is_rolling_over, false)) co_await Put(stream, row.version());
    throw Error(*failure);
  }
  // Readers may have passed the lowered counters of a late note, so no shard can end there.
  if (IsNoteLate(stream, now_ms)) stream.is_rolling_over = false;
  stream.AddNote(now_ms, std::move(counters));
  co_await Put(stream, row.version());
}

// The mark is stored before the ends are read. docs/design/streams.md says why.
Task<> StreamCatalog::RollOver(std::string id) {
  const GetResult row = co_await Get(id);
  if (!row.found()) co_return;
  Stream stream = DecodeStream(row.values.front().bytes);
  if (!stream.NeedsRolloverAt(TimeOf(row)) || IsNoteLate(stream, TimeOf(row))) co_return;
  co_await ReadCounters(cluster_, stream);  // while this fails, a mark would only hold up readers
  stream.is_rolling_over = true;
  co_await Put(stream, row.version());
  co_await AddNote(id);
}

Task<> StreamCatalog::ReviseNote(std::string id, Stream::Note previous, Stream::Note revised) {
  const GetResult row = co_await Get(id);
  if (!row.found() || !previous.IsYoungAt(TimeOf(row))) co_return;
  Stream stream = DecodeStream(row.values.front().bytes);
  const auto note = std::ranges::find_if(stream.notes, [&](const Stream::Note& each) {
    return !each.is_checked && each.at_ms == revised.at_ms && each.counters == revised.counters;
  });
  // A put during a rollover would make it begin again.
  if (note == stream.notes.end() || stream.is_rolling_over) co_return;
  *note = std::move(revised);
  co_await Put(stream, row.version());
}

TableStream StreamCatalog::Plan(const std::string& table_name, const StreamShape& shape) {
  TableStream stream = {shape};
  stream.created_ms = TimeOf(Block(Get("")));
  // Clocks differ, so an earlier stream of that table may have a later time, and would be listed first.
  for (const Stream& earlier : Glance()) {
    if (earlier.table_name == table_name)
      stream.created_ms = std::max(stream.created_ms, earlier.created_ms + 1);
  }
  for (;; ++stream.created_ms) {
    stream.id = StreamIdOf(table_name, stream.label());
    if (!Block(Get(stream.id)).found()) return stream;
  }
}

void StreamCatalog::Create(const Table& table) {
  Stream stream = {*table.stream, table.name, table.id, table.keys, NewId() + NewId()};
  stream.Begin(TimeOf(Block(Get(stream.id))));
  Block(Put(stream, 0));
}

void StreamCatalog::BeginToClose(const std::string& id) {
  const GetResult row = Block(Get(id));
  if (!row.found()) return;
  Stream stream = DecodeStream(row.values.front().bytes);
  if (std::exchange(stream.closes_at_ms, TimeOf(row) + cluster_.change_window_ms()) == 0)
    Block(Put(stream, row.version()));
}

void StreamCatalog::Remove(const Stream& stream) {
  for (uint8_t shard = 0; shard < stream.shards; ++shard)
    OrThrow(cluster_.client.Delete(CounterKeyOf(stream.id, shard), {.keyspace = kStreamsKeyspace}));
  OrThrow(cluster_.client.Delete(kStreamsPartition + stream.id, {.keyspace = kCatalogKeyspace}));
}

std::vector<Stream> StreamCatalog::Glance() {
  std::vector<Stream> streams;
  for (const absl::StatusOr<ScanRow>& row :
       cluster_.client.Rows(RangeOptions{.keyspace = kCatalogKeyspace, .prefix = kStreamsPartition})) {
    if (!row.ok()) throw ErrorOf(row.status());
    Caught([&] { streams.push_back(DecodeStream(row->values.front().bytes)); });
  }
  return streams;
}

}  // namespace gyre::dynamodb
