// How a backup or a restore reaches its cluster.
#pragma once

#include <algorithm>
#include <chrono>
#include <optional>
#include <string>
#include <vector>

#include "gyre/admin.h"
#include "gyre/client.h"
#include "ring/regions.h"

namespace gyre::backup {

// Members that are down count, unless they were given up.
inline size_t LivingMembersIn(const ClusterInfo& cluster, std::string_view region) {
  return std::ranges::count_if(cluster.nodes, [&](const NodeStatus& node) {
    return node.member && !node.given_up && RegionOrDefault(node.region) == region;
  });
}

struct ClusterAccess {
  std::vector<std::string> endpoints;
  std::chrono::milliseconds timeout{5000};  // of each call but the streams of rows
  std::optional<TlsFiles> tls;
  std::string region = {};  // as in Options

  AdminClient Admin() const { return {endpoints, timeout, tls}; }
  AdminClient AdminOf(const NodeStatus& node) const { return {{node.address}, timeout, tls}; }
  Options OfClient() const {
    return {.endpoints = endpoints, .timeout = timeout, .tls = tls, .region = region};
  }
  absl::StatusOr<ClusterInfo> Status() const {
    absl::StatusOr<ClusterInfo> cluster = Admin().ClusterStatus();
    if (cluster.ok() && cluster->cluster_id == 0)
      return absl::UnavailableError("the cluster has not formed yet");
    return cluster;
  }
  // `region`, or else that of the node which has answered. Empty if the cluster has named none.
  absl::StatusOr<std::string> RegionIn(const ClusterInfo& cluster) const {
    if (!region.empty() && LivingMembersIn(cluster, region) == 0) {
      return absl::InvalidArgumentError("--region: the cluster has no members in region " + region +
                                        "; gyre cluster status shows its regions");
    }
    return cluster.regions.empty() ? "" : region.empty() ? cluster.region : region;
  }
};

}  // namespace gyre::backup
