// Whether a backup fits into a cluster, as far as that can be known before anything is changed in it.
//
// Errors: FAILED_PRECONDITION, with all that does not fit, and what to do.
#pragma once

#include <absl/status/status.h>
#include <cstdint>
#include <set>

#include "client/backup/format/generation.h"
#include "gyre/admin.h"

namespace gyre::backup {

// Their number, and the rule by which each treats conflicts.
absl::Status CheckKeyspaces(const Generation& generation, const ClusterInfo& cluster);

// Whether the cluster has as many members as a write into each of `keyspaces` (ids of the generation) asks
// for.
absl::Status CheckMembers(const Generation& generation, const std::set<uint32_t>& keyspaces,
                          const ClusterInfo& cluster);

}  // namespace gyre::backup
