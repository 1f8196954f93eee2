// Makes a generation of a manifest whose packs and pages are stored.
#pragma once

#include "client/backup/repository/lease.h"
#include "client/backup/repository/manifest.h"
#include "client/backup/repository/owner.h"

namespace gyre::backup {

// Writes the parts of the nodes and the list of packs, reads all back as a restore would, and writes the
// head. Returns the generation with its number, nodes, keys and bytes. `visit` is shown each chunk once.
// `lease` was taken before anything was read from the repository. The manifest has the highest number that it
// had then.
//
// DATA_LOSS: something that it needs is damaged or gone. ABORTED: the lease was lost, or a newer generation
// has come first. FAILED_PRECONDITION: the repository is another cluster's.
absl::StatusOr<Generation> Publish(Manifest manifest, const Lease& lease, const Progress& progress,
                                   absl::FunctionRef<void(const ChunkRef&)> visit,
                                   const ClaimOptions& claim = {});

}  // namespace gyre::backup
