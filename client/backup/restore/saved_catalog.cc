// One pass over the catalog's rows.
#include "client/backup/restore/saved_catalog.h"

#include "client/backup/repository/merged_rows.h"
#include "client/common/dynamodb/format/transaction_record.h"

namespace gyre::backup {

bool TableMayUse(const std::string& table, const std::string& keyspace) {
  return keyspace == dynamodb::KeyspaceName(table, /*id=*/keyspace);  // It takes only the end of the id.
}

absl::StatusOr<SavedCatalog> ReadSavedCatalog(const Manifest& manifest, const OnDamage& on_damage) {
  SavedCatalog catalog = {.keyspace = manifest.generation.keyspaces.front()};
  MergedRows rows(manifest, on_damage);
  for (MergedRow row;;) {
    const absl::StatusOr<bool> more = rows.Next(row);
    if (!more.ok()) return more.status();
    if (!*more) return catalog;
    if (row.record.versions.empty()) continue;
    const std::string& value = row.record.versions.front().value;
    if (row.key.starts_with(dynamodb::kTablesPartition))
      catalog.tables[row.key.substr(sizeof dynamodb::kTablesPartition - 1)] = dynamodb::ParseTable(value);
    const auto record = dynamodb::DecodeTransactionRecord(row.key, value);
    using enum dynamodb::TransactionRecord::State;
    // Finished records are many, and a point-in-time backup has none of their locks.
    if (record && (record->state == kCommitted || (record->state == kFinished && !manifest.generation.held)))
      catalog.committed.insert(record->owner);
  }
}

}  // namespace gyre::backup
