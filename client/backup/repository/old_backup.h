// Shows the backup of a release before 0.4 as a generation. Its files stay as they are.
#pragma once

#include "client/backup/repository/manifest.h"

namespace gyre::backup {

// Its manifest does not say which rows a chunk has. So this reads each chunk, and makes pages in a scratch
// file. Chunks that are damaged become a damaged page, which spans the gap between their neighbours.
absl::StatusOr<Manifest> OpenOldBackup(ObjectStore& store, const Generation& generation,
                                       const Progress& progress);

}  // namespace gyre::backup
