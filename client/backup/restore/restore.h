// Writes what a generation holds into a cluster, as new puts.
#pragma once

#include "client/backup/cluster_access.h"
#include "client/backup/repository/damage.h"
#include "client/backup/restore/selection.h"

namespace gyre::backup {

struct RestoreOptions {
  ClusterAccess cluster;
  Selection selection;
  bool overwrite = false;     // keys that the cluster has
  bool skip_damaged = false;  // what can be read is restored, and the result names the rest
  Progress progress = ShowNothing;
  std::function<void(const std::string& sentence)> warn = [](const std::string&) {};
};

struct RestoreResult {
  Generation generation;  // with the keyspaces that were selected
  uint64_t keys = 0;      // in those
  uint64_t written = 0;   // of them; a restore that was interrupted counts with what went before
  uint64_t kept = 0;      // were in the cluster already, and were left as they are
  uint64_t chunks = 0;
  uint64_t bytes = 0;                 // of the chunks
  bool resumed = false;               // it went on where an earlier one was interrupted
  std::vector<DamagedRange> skipped;  // keys there may be missing, or have an older value
};

// All selected chunks are verified first: nothing is written from a generation that is damaged, nor from one
// that does not fit into the cluster (fit.h). Keyspaces that the cluster lacks are made. A key is written if
// it is not there, or with `overwrite` if it is another: all its siblings, with their times of expiry. Keys
// that only the cluster has are left alone.
//
// The next attempt goes on where this one stops. It reads what this one has written, too, and writes again
// what is gone. The repository may be read-only.
//
// Errors, beside those of the repository and of Candidates: FAILED_PRECONDITION: it does not fit;
// UNAVAILABLE: a key could not be read or written.
absl::StatusOr<RestoreResult> Restore(ObjectStore& store, const RestoreOptions& options);

}  // namespace gyre::backup
