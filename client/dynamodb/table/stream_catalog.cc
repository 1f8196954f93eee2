// Reads, caches and changes the descriptions of streams.
#include "client/dynamodb/table/stream_catalog.h"

#include <absl/strings/numbers.h>
#include <utility>

#include "client/dynamodb/format/slot.h"

namespace gyre::dynamodb {
namespace {

constexpr std::chrono::seconds kStreamCachedFor{1};
constexpr size_t kStreamsCachedMax = 1024;
constexpr uint64_t kHorizonMarginMs = 60'000;  // longer than a description is in use
constexpr int kNoteAttemptsMax = 3;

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
  const Written put =
      co_await WriteKey(cluster_, kStreamsPartition + stream.id, EncodeStream(stream), options);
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
    if (stream->HorizonAt(row.now_ms + kHorizonMarginMs) != nullptr) {
      Remember({stream, asked_at});
      co_return stream;
    }
    co_await AddNote(id);  // no front has run for a day
  }
  throw Error(Error::Kind::kThrottled,
              "other gateways keep changing the description of this stream; send the request again");
}

Task<> StreamCatalog::AddNote(std::string id) {
  const GetResult row = co_await Get(id);
  if (!row.found()) co_return;
  Stream stream = DecodeStream(row.values.front().bytes);
  if (stream.closed) co_return;
  Stream::Note note = {.at_ms = TimeOf(row)};
  for (uint8_t shard = 0; shard < stream.shards; ++shard) {
    const ShardCounter counter = co_await ReadCounter(cluster_, stream, shard);
    note.counters.push_back(counter.last_slot);
  }
  stream.closed = stream.closes_at_ms != 0 && stream.closes_at_ms <= note.at_ms;
  std::erase_if(stream.notes, [&](const Stream::Note& old) { return old.at_ms + kNoteLifeMs <= note.at_ms; });
  stream.notes.push_back(std::move(note));
  co_await Put(stream, row.version());
}

TableStream StreamCatalog::Plan(const std::string& table_name, StreamView view, uint8_t shards) {
  TableStream stream = {{.created_ms = TimeOf(Block(Get(""))), .view = view, .shards = shards}};
  // Clocks differ, so an earlier stream of that table may have this very time.
  for (;; ++stream.created_ms) {
    stream.id = StreamIdOf(table_name, stream.label());
    if (!Block(Get(stream.id)).found()) return stream;
  }
}

void StreamCatalog::Create(const Table& table) {
  Stream stream = {*table.stream, table.name, table.id, table.keys, NewId() + NewId()};
  stream.notes.push_back({TimeOf(Block(Get(stream.id))), std::vector<uint64_t>(stream.shards)});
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
  for (const absl::StatusOr<ScanRow>& row : cluster_.client.Rows(
           RangeOptions{.keyspace = kCatalogKeyspace, .prefix = kStreamsPartition, .settled = true})) {
    if (!row.ok()) throw ErrorOf(row.status());
    Caught([&] { streams.push_back(DecodeStream(row->values.front().bytes)); });
  }
  return streams;
}

}  // namespace gyre::dynamodb
