// Checks that generations can be restored. It writes nothing to the repository, and needs no cluster.
#pragma once

#include <map>
#include <optional>

#include "client/backup/repository/damage.h"
#include "client/backup/repository/repository.h"

namespace gyre::backup {

struct CheckOptions {
  std::optional<uint64_t> generation;  // unset: all
  std::vector<std::string> keyspaces;  // empty: all
  bool quick = false;                  // packs are not read: they only have to exist, and be long enough
  Progress progress = ShowNothing;
};

struct CheckResult {
  std::map<uint64_t, std::vector<DamagedRange>> generations;  // by number; a sound one has no ranges
  uint64_t chunks = 0;                                        // of each generation, added up
  uint64_t read_bytes = 0;                                    // a chunk that they share is read once
};

// Damage is a result, and no error. A generation that a prune removes meanwhile is left out.
absl::StatusOr<CheckResult> Check(ObjectStore& store, const CheckOptions& options);

// DATA_LOSS names the first damage that touches keys. REQUIRES: `options` names a generation.
absl::Status CheckOne(ObjectStore& store, const CheckOptions& options);
inline absl::Status CheckHasAllFiles(ObjectStore& store, uint64_t generation) {
  return CheckOne(store, {.generation = generation, .quick = true});
}

}  // namespace gyre::backup
