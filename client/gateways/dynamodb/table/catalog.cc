// Reads, caches and changes descriptions.
#include "client/gateways/dynamodb/table/catalog.h"

#include <utility>

#include "client/gateways/dynamodb/item/phrases.h"
#include "client/sdk/calls/internal_write.h"

namespace gyre::dynamodb {
namespace {

constexpr std::chrono::milliseconds kCachedFor{1000};
constexpr size_t kCachedMax = 1024;  // tables that others have deleted stay until somebody asks for them
constexpr int kChangeAttemptsMax = 50;

}  // namespace

Error NoSuchTable(std::string_view name) { return {Error::Kind::kNotFound, phrases::NoTable(name)}; }

TableRef Catalog::Cached(std::string_view name) {
  std::unique_lock lock(mutex_);
  const auto found = cache_.find(name);
  if (found == cache_.end()) return nullptr;
  const Clock::duration age = cluster_.now() - found->second.asked_at;
  if (age > kCachedFor) return nullptr;
  TableRef table = found->second.table;
  // Ahead of time, so that no request to a busy table waits for the catalog.
  if (age > kCachedFor / 2 && !std::exchange(found->second.refreshing, true)) {
    lock.unlock();
    Fetch(table->name, [](const Failure&, const TableRef&) {});
  }
  return table;
}

void Catalog::Fetch(const std::string& name, std::function<void(Failure, TableRef)> done, Use use) {
  cluster_.client.AsyncGet(
      kTablesPartition + name, {.keyspace = kCatalogKeyspace},
      [this, name, use, asked_at = cluster_.now(), done = std::move(done)](absl::StatusOr<GetResult> row) {
        TableRef active;
        Failure failure = Caught([&] {
          std::optional<Table> table = Remember(name, OrThrow(std::move(row)), asked_at, use);
          if (!table) throw NoSuchTable(name);
          if (table->state != State::kActive) {
            throw Error(Error::Kind::kNotFound, Join(phrases::kNotFound, ": the table ", Quoted(name),
                                                     table->state == State::kCreating
                                                         ? " is still being created; wait until it is ACTIVE"
                                                         : " is being deleted"));
          }
          active = std::make_shared<const Table>(*std::move(table));
        });
        done(std::move(failure), std::move(active));
      });
}

Task<TableRef> Catalog::FindById(std::string name, std::string id) {
  TableRef table = Cached(name);
  if (table == nullptr || table->id != id) table = co_await FetchById(std::move(name), std::move(id));
  co_return table;
}

Task<TableRef> Catalog::FetchById(std::string name, std::string id) {
  const Instant asked_at = cluster_.now();
  const GetResult row = co_await GetKey(cluster_, kCatalogKeyspace, kTablesPartition + name);
  std::optional<Table> table = Remember(name, row, asked_at);
  if (!table || table->id != id || table->state == State::kDeleting) co_return nullptr;
  co_return std::make_shared<const Table>(*std::move(table));
}

std::optional<Table> Catalog::Remember(const std::string& name, const GetResult& row,
                                       Clock::time_point asked_at, Use use) {
  std::optional<Table> table;
  if (row.found()) {
    table = DecodeTable(row.values.front().bytes);
    if (row.now_ms == 0 && use == Use::kReading && table->expiry_attribute.empty()) return table;
    table->replied_at = {TimeOf(row), cluster_.now()};
    table->read_at_ms =
        row.now_ms - static_cast<uint64_t>(
                         std::chrono::ceil<std::chrono::milliseconds>(cluster_.now() - asked_at).count());
  }
  if (!table || table->state != State::kActive) {
    Forget(name);
    return table;
  }
  Entry entry = {std::make_shared<const Table>(*table), asked_at};
  const std::lock_guard lock(mutex_);
  if (cache_.size() >= kCachedMax) cache_.clear();
  if (Entry& cached = cache_[name]; cached.asked_at <= asked_at) cached = std::move(entry);
  return table;
}

void Catalog::Forget(const std::string& name) {
  const std::lock_guard lock(mutex_);
  cache_.erase(name);
}

void Catalog::Open(const std::string& name) {
  for (const KeyspaceInfo& keyspace : OrThrow(cluster_.keyspaces())) {
    if (keyspace.name != name) continue;
    if (keyspace.conflict == "linearizable" && keyspace.partition_until == "/") return;
    throw Error(Error::Kind::kUnavailable,
                Join("the cluster has a keyspace ", name,
                     " that gyre-dynamodb did not create; move its keys elsewhere, and drop it"));
  }
  CreateKeyspace(cluster_, {.name = name, .conflict = "linearizable", .partition_until = "/"},
                 cluster_.replicas);
}

void Catalog::Measure() {
  std::vector<KeyspaceInfo> keyspaces = OrThrow(cluster_.keyspaces());
  const std::lock_guard lock(mutex_);
  measured_ = std::move(keyspaces);
}

uint64_t Catalog::BytesOf(const std::string& keyspace) {
  const std::lock_guard lock(mutex_);
  const auto found = std::ranges::find(measured_, keyspace, &KeyspaceInfo::name);
  return found == measured_.end() ? 0 : found->bytes;
}

// Any get tells it, also of a key that does not exist.
uint64_t Catalog::NowMs() {
  return TimeOf(OrThrow(cluster_.client.Get(kTablesPartition, {.keyspace = kCatalogKeyspace})));
}

std::optional<Table> Catalog::Read(const std::string& name, Use use) {
  const Clock::time_point asked_at = cluster_.now();
  return Remember(name, OrThrow(cluster_.client.Get(kTablesPartition + name, {.keyspace = kCatalogKeyspace})),
                  asked_at, use);
}

std::vector<std::string> Catalog::Names() {
  std::vector<std::string> names;
  const absl::Status status = cluster_.client.Range(
      {.keyspace = kCatalogKeyspace, .prefix = kTablesPartition, .keys_only = true}, [&](const ScanRow& row) {
        names.push_back(row.key.substr(sizeof(kTablesPartition) - 1));
        return true;
      });
  if (!status.ok()) throw ErrorOf(status);
  return names;
}

std::vector<Table> Catalog::Glance() {
  std::vector<Table> tables;
  const absl::Status status = cluster_.client.Range(
      {.keyspace = kCatalogKeyspace, .prefix = kTablesPartition}, [&](const ScanRow& row) {
        Caught([&] { tables.push_back(DecodeTable(row.values.front().bytes)); });
        return true;
      });
  if (!status.ok()) throw ErrorOf(status);
  return tables;
}

std::optional<Table> Catalog::Change(const std::string& name,
                                     const std::function<void(std::optional<Table>&)>& change) {
  const std::string key = kTablesPartition + name;
  for (int attempt = 0; attempt < kChangeAttemptsMax; ++attempt) {
    const Clock::time_point asked_at = cluster_.now();
    const GetResult row = OrThrow(cluster_.client.Get(key, {.keyspace = kCatalogKeyspace}));
    std::optional<Table> table = Remember(name, row, asked_at);
    const bool was_deleting = table && table->deletes_something();
    change(table);
    std::string encoded = table ? EncodeTable(*table) : "";
    if (encoded == (row.found() ? row.values.front().bytes : "")) return table;
    // These changes must work on full disks, because they are how a user frees space.
    const InternalWrite internal = {.counts_as_delete =
                                        was_deleting || (table && table->deletes_something())};
    const PutOptions put = {.keyspace = kCatalogKeyspace, .if_version = row.version()};
    const absl::Status status =
        table ? internal.Run(cluster_.client, key, std::move(encoded), put).status()
              : cluster_.client.Delete(key, {.keyspace = kCatalogKeyspace, .if_version = row.version()})
                    .status();
    Forget(name);
    if (status.ok()) return table;
    if (!absl::IsAborted(status)) throw ErrorOf(status, /*may_have_written=*/true);
  }
  throw Error(Error::Kind::kThrottled, Join("too many requests change the table ", Quoted(name),
                                            " at once; nothing was changed. Send it again"));
}

}  // namespace gyre::dynamodb
