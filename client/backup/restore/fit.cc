// Compares a backup with the cluster that it is to be restored into.
#include "client/backup/restore/fit.h"

#include <algorithm>
#include <string>

#include "ring/rules.h"

namespace gyre::backup {
namespace {

// One sentence of several causes.
absl::Status DoesNotFit(const std::string& causes, const std::string& what_to_do) {
  if (causes.empty()) return absl::OkStatus();
  return absl::FailedPreconditionError("the backup does not fit into this cluster: " + causes +
                                       ". Nothing was restored; " + what_to_do);
}

void AddCause(std::string& causes, const std::string& cause) {
  causes += (causes.empty() ? "" : "; ") + cause;
}

const KeyspaceInfo* FindKeyspace(const ClusterInfo& cluster, const std::string& name) {
  const auto found = std::ranges::find(cluster.keyspaces, name, &KeyspaceInfo::name);
  return found == cluster.keyspaces.end() ? nullptr : &*found;
}

}  // namespace

absl::Status CheckKeyspaces(const Generation& generation, const ClusterInfo& cluster) {
  std::string causes;
  size_t others = 0;
  for (const KeyspaceInfo& wanted : generation.keyspaces) {
    const KeyspaceInfo* const there = FindKeyspace(cluster, wanted.name);
    if (there == nullptr) {
      ++others;
    } else if (there->conflict != wanted.conflict) {
      AddCause(causes, "keyspace " + wanted.name + " has the conflict mode " + there->conflict +
                           ", but in the backup it has " + wanted.conflict);
    } else if (there->partition_until != wanted.partition_until ||
               there->partition_bytes != wanted.partition_bytes) {
      AddCause(causes, "keyspace " + wanted.name + " is partitioned differently in the backup");
    }
  }
  const size_t together = cluster.keyspaces.size() + others;
  if (together > rules::kKeyspacesMax) {
    AddCause(causes, "the cluster has " + std::to_string(cluster.keyspaces.size()) +
                         " keyspaces and the backup " + std::to_string(others) + " more, " +
                         std::to_string(together) + " together, and no cluster has more than " +
                         std::to_string(rules::kKeyspacesMax));
  }
  return DoesNotFit(causes,
                    "give the keyspace a name that is not in use, with --only KEYSPACE --as NEW, or restore "
                    "into another cluster, or drop those keyspaces of the cluster with all their keys");
}

absl::Status CheckMembers(const Generation& generation, const std::set<uint32_t>& keyspaces,
                          const ClusterInfo& cluster) {
  const auto members = std::ranges::count_if(cluster.nodes, &NodeStatus::member);
  const auto living = std::ranges::count_if(
      cluster.nodes, [](const NodeStatus& node) { return node.member && !node.given_up; });
  std::string causes;
  for (const KeyspaceInfo& wanted : generation.keyspaces) {
    if (!keyspaces.contains(wanted.id)) continue;
    const KeyspaceInfo* const there = FindKeyspace(cluster, wanted.name);
    if (there == nullptr && wanted.conflict == "linearizable" && wanted.n > members) {
      AddCause(causes, "the linearizable keyspace " + wanted.name + " needs " + std::to_string(wanted.n) +
                           " nodes (n), and the cluster has " + std::to_string(members));
    }
    const std::optional<Replicas>& w = there != nullptr ? there->w : wanted.w;
    if (!w || w->kind() != Replicas::Kind::kCount || w->count() <= living) continue;
    AddCause(causes, "a write into keyspace " + wanted.name + " needs " + std::to_string(w->count()) +
                         " nodes (w), and the cluster has " + std::to_string(living));
  }
  return DoesNotFit(causes, "add nodes, or create those keyspaces first, with a lower w or n");
}

}  // namespace gyre::backup
