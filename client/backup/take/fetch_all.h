// Reads the snapshots of many nodes, up to eight at once.
#pragma once

#include "client/backup/take/node_fetch.h"
#include "client/backup/take/snapshots.h"

namespace gyre::backup {

// A stream that breaks is a result. Any other failure ends all. Each snapshot is released when it is read.
// The region of `options` is read first, so that distant nodes send only the chunks that differ.
absl::StatusOr<std::vector<FetchedNode>> FetchAll(NodeStreams streams, const ClusterInfo& cluster,
                                                  const Manifest& manifest, ChunkIndex& index,
                                                  const TakeOptions& options);

}  // namespace gyre::backup
