// Reads the snapshot of one node into the repository: its new chunks into packs, and a list of all into
// pages.
#pragma once

#include <functional>

#include "client/backup/repository/manifest.h"
#include "client/backup/take/chunk_index.h"

namespace gyre::backup {

// The same for all nodes, which may be fetched on several threads.
struct FetchInto {
  const Manifest& manifest;  // its store, its id and its time
  ChunkIndex& index;
  bool shares_sums;                             // other replicas may skip what this node has read
  std::function<bool(uint64_t rows)> on_chunk;  // false: the backup has failed elsewhere
  absl::Duration silence_max = absl::Minutes(10);
};

struct FetchedNode {
  // Why its stream broke: the node went away, hangs, or cannot read its rows. Only `written` is of use then.
  absl::Status broken;
  bool filling = false;
  NodeManifest manifest;
  std::vector<KeyspaceInfo> keyspaces;
  PackList written;
  PackList unread;  // for each pack, how many of its chunks the node did not have to read
};

// `rows`: those that the node is expected to have.
absl::StatusOr<FetchedNode> FetchNode(const FetchInto& into, NodeBackup& stream,
                                      std::span<const Stretch> rows);

}  // namespace gyre::backup
