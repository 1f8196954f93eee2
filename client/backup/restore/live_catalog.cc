// Every write is a compare-and-set, as a gateway's is.
#include "client/backup/restore/live_catalog.h"

#include "client/backup/format/names.h"

namespace gyre::backup {

using dynamodb::TableDescription;

absl::Status LiveCatalog::WhileBusy(const std::function<absl::Status()>& call) const {
  for (Throttle throttle(wait_.limit);;) {
    absl::Status status = call();
    const std::optional<absl::Duration> pause = throttle.Refused();
    if (!absl::IsResourceExhausted(status) || !pause) return status;
    wait_.pause(*pause, status);
  }
}

absl::StatusOr<Descriptions> LiveCatalog::ReadAll() {
  const RangeOptions all = {.keyspace = dynamodb::kCatalogKeyspace, .prefix = dynamodb::kTablesPartition};
  Descriptions tables;
  const auto add = [&](const ScanRow& row) {
    tables[row.key.substr(all.prefix.size())] = dynamodb::ParseTable(row.values.front().bytes);
    return true;
  };
  const absl::Status status = WhileBusy([&] { return client_.Range(all, add); });
  if (status.ok()) return tables;
  return absl::Status(status.code(),
                      "cannot read the cluster's list of DynamoDB tables: " + std::string(status.message()));
}

absl::Status LiveCatalog::Put(const std::string& key, const std::string& value, uint64_t if_version) {
  const PutOptions options = {.keyspace = dynamodb::kCatalogKeyspace, .if_version = if_version};
  return WhileBusy([&] { return client_.Put(key, value, options).status(); });
}

absl::Status LiveCatalog::Change(const TableDescription& table,
                                 const std::function<void(TableDescription&)>& change) {
  constexpr int kAttemptsMax = 50;
  const std::string key = dynamodb::kTablesPartition + table.name;
  for (int attempt = 1;; ++attempt) {
    absl::StatusOr<GetResult> row;
    absl::Status status = WhileBusy([&] {
      row = client_.Get(key, {.keyspace = dynamodb::kCatalogKeyspace});
      return row.status();
    });
    if (!status.ok() || !row->found()) return status;
    absl::StatusOr<TableDescription> stored = dynamodb::ParseTable(row->values.front().bytes);
    if (!stored.ok() || stored->id != table.id) return stored.status();
    change(*stored);
    status = Put(key, EncodeTable(*stored), row->version());
    if (!absl::IsAborted(status) || attempt == kAttemptsMax) return status;
  }
}

// A gateway closes a stream that no table feeds, so the table's row must come first. But no write may miss
// the stream, so the table is CREATING until that has its row, too. CreateTable does the same, so any gateway
// can finish these steps if the restore dies.
absl::Status LiveCatalog::Publish(TableDescription table, uint64_t now_ms) {
  table.state = table.stream ? dynamodb::State::kCreating : dynamodb::State::kActive;
  if (table.stream) {
    table.stream->state = dynamodb::StreamState::kCreating;
    table.stream->created_ms = now_ms;
    table.stream->id = dynamodb::StreamIdOf(table.name, table.stream->label());
  }
  if (table.walk) table.walk->id = ToHex(RandomId());
  absl::Status status = Put(dynamodb::kTablesPartition + table.name, EncodeTable(table), /*if_version=*/0);
  if (VersionFound(status))
    return absl::FailedPreconditionError(
        "a table of that name was created during the restore. Delete it first");
  return status.ok() && table.stream ? StartStream(table) : status;
}

absl::Status LiveCatalog::StartStream(const TableDescription& table) {
  dynamodb::Stream stream = {*table.stream, table.name, table.id, table.keys,
                             ToHex(RandomId()) + ToHex(RandomId())};
  stream.Begin(stream.created_ms);
  absl::Status status = Put(dynamodb::kStreamsPartition + stream.id, EncodeStream(stream), /*if_version=*/0);
  if (!status.ok() && !VersionFound(status)) return status;
  return Change(table, [&](TableDescription& stored) {
    if (stored.state != dynamodb::State::kCreating || !stored.stream || stored.stream->id != stream.id)
      return;
    stored.state = dynamodb::State::kActive;
    stored.stream->state = dynamodb::StreamState::kEnabled;
  });
}

// A backfill that is under way may have passed the restored items, so it begins again.
absl::Status LiveCatalog::RequestRepair(const TableDescription& table) {
  return Change(table, [&](TableDescription& stored) {
    if (stored.indexes.empty() && stored.expiry_attribute.empty() && table.expiry_attribute.empty()) return;
    stored.walk = dynamodb::Walk{.id = ToHex(RandomId())};
  });
}

}  // namespace gyre::backup
