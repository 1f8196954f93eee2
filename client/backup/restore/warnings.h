// Where a restore may not do what the operator believes. Each function calls `options.warn`.
#pragma once

#include "client/backup/restore/restore.h"

namespace gyre::backup {

// `generation` is the chosen one, with the selected keyspaces.
void WarnOfGeneration(const RestoreOptions& options, const History& history, const Generation& generation);
void WarnOfCounts(const RestoreOptions& options, const History& history, const RestoreResult& result);

// FAILED_PRECONDITION if the target cluster would be overwritten with the values of a copy that has adopted
// its repository, unless the operator has chosen that generation.
absl::Status CheckOverwriteOfFormerOwner(const RestoreOptions& options, const History& history,
                                         const Generation& generation, uint64_t cluster_id);

// A scheduled backup may have saved the cluster after it lost its keys. Unless the operator has chosen the
// generation, this names an earlier one with more keys. FAILED_PRECONDITION instead of a warning: the restore
// has written nothing, and lost replicas or an adoption explain that. `cluster_id` is that of the target.
absl::Status CheckForFullerGeneration(const RestoreOptions& options, const History& history,
                                      const RestoreResult& result, uint64_t cluster_id);

inline std::string NameOf(const Generation& generation) {
  return "generation " + std::to_string(generation.number);
}

}  // namespace gyre::backup
