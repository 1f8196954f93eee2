// Where a restore may not do what the operator believes. Each function calls `options.warn`.
#pragma once

#include "client/backup/restore/restore.h"

namespace gyre::backup {

// `generation` is the chosen one, with the selected keyspaces.
void WarnOfGeneration(const RestoreOptions& options, const History& history, const Generation& generation);
void WarnOfCounts(const RestoreOptions& options, const History& history, const RestoreResult& result);

inline std::string NameOf(const Generation& generation) {
  return "generation " + std::to_string(generation.number);
}

}  // namespace gyre::backup
