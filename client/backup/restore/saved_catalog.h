// What a generation knows about DynamoDB tables: the rows of its keyspace `dynamodb`.
#pragma once

#include <map>
#include <set>

#include "client/backup/format/gateway_keyspaces.h"
#include "client/backup/repository/manifest.h"
#include "client/common/dynamodb/description/table_codec.h"
#include "client/common/dynamodb/format/row.h"

namespace gyre::backup {

// By the table's name. An error is that of ParseTable.
using Descriptions = std::map<std::string, absl::StatusOr<dynamodb::TableDescription>>;

struct SavedCatalog {
  SavedKeyspace keyspace;
  Descriptions tables;
  std::set<dynamodb::LockOwner> committed;  // The locks of these transactions count with their new sides.
};

// Whether a table of that name could have a keyspace of that name.
bool TableMayUse(const std::string& table, const std::string& keyspace);

// REQUIRES: the catalog is the only keyspace of `manifest`.
absl::StatusOr<SavedCatalog> ReadSavedCatalog(const Manifest& manifest, const OnDamage& on_damage);

}  // namespace gyre::backup
