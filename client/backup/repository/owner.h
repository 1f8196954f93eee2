// Which cluster may add generations to a repository. The *owner* is the cluster of the newest generation.
//
// Suppose that the clusters A and B both find the repository empty. Without conditional writes both could
// write generation 1. So each first writes a *claim*, then lists the claims, and only then looks for the
// owner. The second to write sees the other's claim, or else the other's head.
#pragma once

#include <optional>

#include "client/backup/repository/lease.h"
#include "client/backup/repository/repository.h"

namespace gyre::backup {

// The cluster's id; 0 if there is no readable generation.
uint64_t OwnerOf(const History& history);

// What the operator of this cluster has to do about backups. Empty if the repository takes them.
std::string AdoptionAdvice(const ObjectStore& store, const History& history, uint64_t cluster_id);

// The newest generation of that cluster; nullptr if it has none.
const Generation* LastOfCluster(const History& history, uint64_t cluster_id);

// Nothing tells a replacement from a copy for staging, except that the original of a copy still runs. So a
// former owner whose backup is refused leaves a note with its last generation. Other clusters write nothing.
absl::Status NoteRefusal(ObjectStore& store, const History& history, uint64_t cluster_id);
// Whether the cluster of `last` has left such a note.
absl::StatusOr<bool> WasRefusedAfter(ObjectStore& store, const Generation& last);

struct ClaimOptions {
  // With --adopt, the owner when the backup began. A third cluster that has adopted since is not displaced.
  std::optional<uint64_t> adopts_from;
  // Of two clusters that see each other's claims, that with the lower id waits so long for the other to give
  // up.
  absl::Duration timeout = absl::Seconds(5);
};

// Calls `write_head` with the current history, while no other cluster can write a head.
// FAILED_PRECONDITION: another cluster owns the repository, or has claimed it.
absl::Status AsOwner(ObjectStore& store, const Lease& lease, uint64_t cluster_id, const ClaimOptions& options,
                     absl::FunctionRef<absl::Status(const History&)> write_head);

}  // namespace gyre::backup
