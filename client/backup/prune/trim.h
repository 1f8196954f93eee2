// Takes keyspaces out of a generation, so that the last copy of a dropped keyspace keeps only its own rows.
//
// Only the head is replaced. The old head and the new one name the same manifest, and no pack or page is
// rewritten. So the remaining keyspaces can be restored wherever this is killed.
#pragma once

#include "client/backup/repository/repository.h"

namespace gyre::backup {

// Leaves `keyspaces` in it. The space comes back with the next sweep. It does nothing if another prune has
// trimmed or removed the generation meanwhile. DATA_LOSS: the manifest is damaged.
absl::Status TrimGeneration(ObjectStore& store, Generation generation,
                            const std::vector<std::string>& keyspaces);

}  // namespace gyre::backup
