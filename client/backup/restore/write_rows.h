// Hands the rows of a generation to the cluster, and saves how far it is.
#pragma once

#include "client/backup/repository/merged_rows.h"
#include "client/backup/restore/bookmark.h"
#include "client/backup/restore/restore.h"
#include "client/backup/restore/table_rows.h"
#include "client/sdk/admin/cluster_clock.h"

namespace gyre::backup {

// Of a restore that begins.
Place NewPlace(const std::string& manifest, bool overwrite);

struct RowsTarget {
  const RestoreOptions& options;  // Its cluster has the keyspaces, unless this is a dry run.
  const Client& client;
  const ClusterClock& clock;
  const TableRows& tables;
  Bookmark& bookmark;
  bool resumed;                // An earlier attempt has left the place.
  uint64_t made_at_ms;         // The time of the generation.
  std::function<void()> show;  // Is called now and then.
  RestoreWriter::Mode mode;
};
// Advances `place`, also if it fails later.
absl::StatusOr<CountsByKeyspace> WriteRows(const RowsTarget& target, MergedRows& rows, Place& place);

}  // namespace gyre::backup
