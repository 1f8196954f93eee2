// Finds the chunks in a repository that a new backup may use again.
#pragma once

#include "client/backup/repository/manifest.h"
#include "client/backup/take/chunk_index.h"

namespace gyre::backup {

struct EarlierOptions {
  uint32_t chunk_rows = 0;  // of the new backup
  bool verify = false;      // all chunks are read, and no sum is believed
  Progress progress = ShowNothing;
};

// Adds those of the latest generation, and of backups that were interrupted since. It leaves out a pack that
// is damaged or missing. It also leaves out one that is less than half in use, so that its space comes back
// when the generations that use it are gone. Returns how many chunks and parts of the manifest damage has
// cost.
//
// A pack is read only if it was changed after that generation was written.
absl::StatusOr<uint64_t> AddEarlierChunks(ObjectStore& store, const History& history,
                                          const EarlierOptions& options, ChunkIndex& index);

// Visits all chunks of a node. A sum that its rows have not added up to is cleared.
absl::Status ForChunksOf(const Manifest& manifest, const NodeManifest& node, const OnDamage& on_damage,
                         absl::FunctionRef<absl::Status(ChunkRef)> visit);

}  // namespace gyre::backup
