// What a restore does about the keyspaces that the cluster already has.
#pragma once

#include <set>
#include <string>
#include <vector>

#include "client/backup/restore/restore.h"

namespace gyre::backup {

// The keyspaces of `generation` that have a key in the cluster, or that cannot be read. DynamoDB's catalog
// does not count, because its tables are compared one by one.
std::set<std::string> OccupiedKeyspaces(Client& client, const Generation& generation,
                                        const ClusterInfo& cluster);

// Calls `options.confirm` if the restore would write into an occupied keyspace.
absl::Status ConfirmMixing(const RestoreOptions& options, const Generation& generation,
                           const std::set<std::string>& occupied);

// Returns the changes that give empty keyspaces their saved settings. Every new cluster has such a keyspace:
// `default`. It warns of the differences that remain.
std::vector<KeyspaceChange> SettingsToRestore(const RestoreOptions& options, const Generation& generation,
                                              const ClusterInfo& cluster,
                                              const std::set<std::string>& occupied);

}  // namespace gyre::backup
