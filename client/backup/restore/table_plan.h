// Decides what a restore does with each DynamoDB table (README.md has the rules). Pure.
//
// The rows of a missing table go into keyspaces that no description names yet, so no gateway touches them. A
// live table keeps its description, and needs a backfill afterwards.
#pragma once

#include "client/backup/restore/saved_catalog.h"
#include "client/backup/restore/selection.h"
#include "client/backup/restore/table_rows.h"

namespace gyre::backup {

struct TablePlanInput {
  const Selection& selection;
  const Manifest& manifest;  // after SelectKeyspaces
  const SavedCatalog& saved;
  const ClusterInfo& cluster;
  const Descriptions& live;
  // An interrupted attempt has created those keyspaces of missing tables that the cluster has.
  bool owns_keyspaces = false;
};

struct TablePlan {
  std::vector<SavedKeyspace> keyspaces;        // All that get rows, also plain ones, under their new names.
  std::vector<SavedKeyspace> empty_keyspaces;  // These only have to exist.
  TableRows rows;
  std::vector<dynamodb::TableDescription> missing;  // for LiveCatalog::Publish
  std::vector<dynamodb::TableDescription> live;     // for LiveCatalog::RequestRepair
  std::vector<std::string> left_out;                // names of tables
  std::vector<std::string> unreadable;              // those of `left_out` whose description is damaged
  std::vector<std::string> leftovers;  // Keyspaces of missing tables that may have items from elsewhere.
  std::vector<std::string> warnings;
};

// A table whose description is damaged, or whose keyspace is not selected, is left out with a warning, unless
// the selection names it. FAILED_PRECONDITION: it does name it, the cluster has another table in the way, or
// `no_expiry` meets a live table with a time to live.
// UNIMPLEMENTED: a later release has described a table.
absl::StatusOr<TablePlan> PlanTables(const TablePlanInput& input);

// The indexes of a missing table will refuse queries until a gateway has compared them with the items.
void DistrustIndexes(dynamodb::TableDescription& table);

}  // namespace gyre::backup
