// Removes or trims generations, and then the objects that no generation uses.
//
// It works on a full disk, where only the trimming has to wait. It may be killed at any moment, and may run
// beside backups, restores and other prunes. docs/design/backups.md and README.md say why that is safe.
#pragma once

#include <set>

#include "client/backup/repository/repository.h"
#include "client/backup/repository/retention.h"

namespace gyre::backup {

struct PruneOptions {
  RetentionChange retention;  // for this run only
  std::set<uint64_t> forget;  // if any: these generations go, whatever they hold, and no others
  bool only_owner = false;    // the generations of former owners stay
  bool dry_run = false;       // nothing is changed, and no bytes are counted
  absl::Time now;             // by this machine's clock, which may be wrong
};

struct PruneResult {
  std::vector<uint64_t> removed;      // numbers of generations
  std::vector<uint64_t> trimmed;      // these keep only the keyspaces of which they are the last copy
  std::vector<uint64_t> in_use;       // that stay, because a restore reads them, or was interrupted
  std::vector<uint64_t> unresumable;  // forgotten, although an interrupted restore needs them
  uint64_t freed_bytes = 0;
  std::string postponed;  // why unused objects stay until a later prune; empty: none does
  bool blocked = false;   // that reason is damage, and does not pass
  absl::Status damage;    // DATA_LOSS: a last copy is damaged, so earlier copies of its keyspaces stay
  std::vector<std::string> warnings;  // other reasons why more stays than the retention says
};

// INVALID_ARGUMENT: there is no such generation to forget.
// FAILED_PRECONDITION: there is no generation at all.
// DATA_LOSS: the newest generation lacks files, so the older ones stay.
absl::StatusOr<PruneResult> Prune(ObjectStore& store, const PruneOptions& options);

}  // namespace gyre::backup
