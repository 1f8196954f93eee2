// Finds the chunks in a repository that a new backup may use again.
#pragma once

#include "client/backup/repository/manifest.h"
#include "client/backup/take/chunk_index.h"

namespace gyre::backup {

// A pack that stays in use is read again by every tenth backup, so rot cannot spread to all generations.
inline constexpr uint64_t kVerifyEvery = 10;

struct EarlierOptions {
  uint32_t chunk_rows = 0;  // of the new backup
  bool verify = false;      // all chunks are read, and no sum is believed
  Progress progress = ShowNothing;
  Retention retention = {};  // under which the new generation will be kept
};

// Adds those of the latest generation, and of backups that were interrupted since. Returns how many chunks
// and parts of the manifest damage has cost. It leaves out a pack that
// - is damaged or missing,
// - is archived, or would not outlive the new generation (lifecycle.h),
// - is less than half in use, so that its space comes back when the generations that use it are gone, or
// - holds several keyspaces, as those of 0.4 may. A dropped keyspace would keep the others' rows for ever.
//
// A pack is read only if its turn has come, or if it was changed after that generation was written.
absl::StatusOr<uint64_t> AddEarlierChunks(ObjectStore& store, const History& history,
                                          const EarlierOptions& options, ChunkIndex& index);

// Visits all chunks of a node. A sum that its rows have not added up to is cleared.
absl::Status ForChunksOf(const Manifest& manifest, const NodeManifest& node, const OnDamage& on_damage,
                         absl::FunctionRef<absl::Status(ChunkRef)> visit);

}  // namespace gyre::backup
