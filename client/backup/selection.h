// The part of a backup that a restore was asked for: `--only KEYSPACE` and `--as NEW`.
#pragma once

#include <absl/status/statusor.h>
#include <string>
#include <vector>

#include "client/backup/directory.h"
#include "client/backup/manifest.h"

namespace gyre::backup {

struct Selection {
  std::vector<std::string> only;  // names of keyspaces in the backup; empty: all
  std::string as;                 // the name that the one keyspace gets in the cluster; empty: its own
};

// `manifest` with only the selected keyspaces, under their new names, and with only their chunks. It reads a
// few chunks of each node to find where those keyspaces begin and end.
// INVALID_ARGUMENT: the backup has no such keyspace, or `as` comes without exactly one of `only`.
// DATA_LOSS: a chunk that it had to read is damaged or missing.
absl::StatusOr<Manifest> Select(const Directory& directory, Manifest manifest, const Selection& selection);

// Tells the restores of different selections apart, whatever the order of `only`. Empty for a whole backup.
std::string IdOfSelection(const Selection& selection);

}  // namespace gyre::backup
