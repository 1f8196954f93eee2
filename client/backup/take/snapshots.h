// Performs the steps of SnapshotRounds: the calls to the members, and the waits between them.
#pragma once

#include <map>
#include <memory>

#include "client/backup/take/members.h"
#include "client/backup/take/snapshot_rounds.h"

namespace gyre::backup {

using NodeStreams = std::map<std::string, std::unique_ptr<NodeBackup>>;  // by id; each has its head

// The status of the cluster. With `options.wait` it is asked for that long.
absl::StatusOr<ClusterInfo> AwaitCluster(const TakeOptions& options);

// Runs the round that begins with `step`, and returns its new snapshots. Errors: see SnapshotRounds::Done.
absl::StatusOr<NodeStreams> RunRound(SnapshotRounds& rounds, SnapshotRounds::Step step, Members& members,
                                     uint32_t chunk_rows, const Progress& progress);

}  // namespace gyre::backup
