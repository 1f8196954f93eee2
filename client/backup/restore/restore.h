// Writes what a generation holds into a cluster, as new puts.
#pragma once

#include "client/backup/cluster_access.h"
#include "client/backup/repository/damage.h"
#include "client/backup/restore/counts.h"
#include "client/backup/restore/selection.h"
#include "client/backup/restore/throttle.h"

namespace gyre::backup {

struct RestoreOptions {
  ClusterAccess cluster;
  Selection selection;
  bool overwrite = false;     // keys that the cluster has
  bool skip_damaged = false;  // what can be read is restored, and the result names the rest
  bool dry_run = false;       // Changes neither the cluster nor the repository, and returns what it would do.
  std::vector<CopiesInRegion> copies;  // For the keyspaces that it creates; see regions/copies.h.
  BusyWait wait;
  Progress progress = ShowNothing;
  // Asked before keys are written into keyspaces that have some. Its error ends the restore.
  std::function<absl::Status(const std::string& harm)> confirm = [](const std::string&) {
    return absl::OkStatus();
  };
  std::function<void(const std::string& sentence)> warn = [](const std::string&) {};
};

struct RestoreResult {
  Generation generation;    // with the keyspaces that were selected
  CountsByKeyspace counts;  // of this run
  // Keys that this run has kept, and that interrupted ones wrote; 0 for a dry run. Shortly behind their
  // checkpoint, every key with the backup's value counts, since nothing tells who wrote it.
  uint64_t written_earlier = 0;
  std::vector<std::string> created_keyspaces;
  std::vector<std::string> created_tables;
  std::vector<std::string> live_tables;
  std::vector<std::string> left_out_tables;
  std::vector<std::string> unreadable_tables;  // those of `left_out_tables` whose description is damaged
  uint64_t chunks = 0;
  uint64_t bytes = 0;                 // of the chunks
  bool resumed = false;               // it went on where an earlier one was interrupted
  std::vector<DamagedRange> skipped;  // keys there may be missing, or have an older value
  absl::Status crossed;  // An error: all keys are written, but other regions may still lack them.
};

// All selected chunks are verified first: nothing is written from a generation that is damaged, nor from one
// that does not fit into the cluster (fit.h). Keyspaces that the cluster lacks are made, and empty ones get
// the saved settings. A key is written if it is not there, or with `overwrite` if it is another: all its
// siblings, with their times of expiry. Keys that only the cluster has are left alone. table_plan.h says what
// becomes of DynamoDB tables.
//
// The next attempt goes on where this one stops. It reads what this one has written, too, and writes again
// what is gone. The repository may be read-only.
//
// Errors, beside those of the repository and of Candidates: FAILED_PRECONDITION: it does not fit, or an
// earlier generation is probably meant (warnings.h);
// UNAVAILABLE: a key could not be read or written; RESOURCE_EXHAUSTED: the cluster stayed busy.
absl::StatusOr<RestoreResult> Restore(ObjectStore& store, const RestoreOptions& options);

}  // namespace gyre::backup
