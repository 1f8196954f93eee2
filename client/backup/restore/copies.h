// Chooses the copies of the keyspaces that a restore creates. Pure.
#pragma once

#include <span>

#include "client/backup/format/generation.h"

namespace gyre::backup {

// Changes those of `keyspaces` that the cluster lacks, and returns warnings. The first rule that applies
// counts:
// 1. A keyspace of the DynamoDB gateway gets the copies of the cluster's catalog.
// 2. It gets `wanted`, which is --copies.
// 3. In a cluster with one region, it gets its home's number.
// 4. It keeps the copies of the backup.
//
// INVALID_ARGUMENT: the cluster has too few members for `wanted`. FAILED_PRECONDITION: for those of rule 4.
absl::StatusOr<std::vector<std::string>> ChooseCopies(const ClusterInfo& cluster,
                                                      const std::vector<CopiesInRegion>& wanted,
                                                      std::span<SavedKeyspace* const> keyspaces);

}  // namespace gyre::backup
