// Hands the rows of a generation to the cluster, and saves how far it is.
#pragma once

#include "client/backup/cluster_access.h"
#include "client/backup/repository/merged_rows.h"
#include "client/backup/restore/bookmark.h"
#include "client/backup/restore/restore_writer.h"

namespace gyre::backup {

// Of a restore that begins.
Place NewPlace(const std::string& manifest, bool overwrite);

struct RowsTarget {
  const ClusterAccess& cluster;  // it has the keyspaces
  const Client& client;
  Bookmark& bookmark;
  bool resumed;                           // an earlier attempt has left the place
  std::function<void()> show;             // is called now and then
  std::function<void(MergedRow&)> amend;  // may change each row before it is written
  RestoreWriter::Mode mode;
};
// Advances `place`, also if it fails later.
absl::Status WriteRows(const RowsTarget& target, MergedRows& rows, Place& place);

}  // namespace gyre::backup
