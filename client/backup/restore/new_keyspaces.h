// Creates the keyspaces of a backup that a cluster lacks.
#pragma once

#include <span>

#include "client/backup/cluster_access.h"
#include "client/backup/format/generation.h"

namespace gyre::backup {

// Returns when all members that are up know them.
absl::Status MakeKeyspaces(const ClusterAccess& access, std::span<const SavedKeyspace> keyspaces,
                           std::span<const KeyspaceChange> changes);

}  // namespace gyre::backup
