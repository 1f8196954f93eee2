// How a backup or a restore reaches its cluster.
#pragma once

#include <chrono>
#include <optional>
#include <string>
#include <vector>

#include "gyre/admin.h"
#include "gyre/client.h"

namespace gyre::backup {

struct ClusterAccess {
  std::vector<std::string> endpoints;
  std::chrono::milliseconds timeout{5000};  // of each call but the streams of rows
  std::optional<TlsFiles> tls;

  AdminClient Admin() const { return {endpoints, timeout, tls}; }
  AdminClient AdminOf(const NodeStatus& node) const { return {{node.address}, timeout, tls}; }
  Options OfClient() const { return {.endpoints = endpoints, .timeout = timeout, .tls = tls}; }
  absl::StatusOr<ClusterInfo> Status() const {
    absl::StatusOr<ClusterInfo> cluster = Admin().ClusterStatus();
    if (cluster.ok() && cluster->cluster_id == 0)
      return absl::UnavailableError("the cluster has not formed yet");
    return cluster;
  }
};

}  // namespace gyre::backup
