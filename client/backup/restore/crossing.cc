// Only the stable cut proves that a write has crossed, because a node may have had no room for its hint.
#include "client/backup/restore/crossing.h"

#include <algorithm>

namespace gyre::backup {

absl::StatusOr<std::string> RegionOfRestore(const ClusterAccess& access, const ClusterInfo& cluster,
                                            const std::string& began_in) {
  if (LivingMembersIn(cluster, began_in) == 0) return access.RegionIn(cluster);
  if (access.region.empty() || access.region == began_in) return began_in;
  return absl::FailedPreconditionError(
      "this restore was interrupted in region " + began_in +
      ", and elsewhere it could write some values twice; resume it with --region " + began_in +
      ". If that region is lost for good, first give up its members");
}

bool SpansRegions(const Generation& generation, const ClusterInfo& cluster) {
  return std::ranges::any_of(generation.keyspaces, [&](const KeyspaceInfo& saved) {
    const auto there = std::ranges::find(cluster.keyspaces, saved.name, &KeyspaceInfo::name);
    return (there == cluster.keyspaces.end() ? saved : *there).copies.size() > 1;
  });
}

absl::Status AwaitCrossing(const CrossingWait& wait) {
  std::string why;
  uint64_t fewest_hints = UINT64_MAX;
  for (absl::Duration waited, progress_at; waited <= progress_at + wait.limit; waited = wait.pause()) {
    const absl::StatusOr<ClusterInfo> cluster = wait.status();
    why = cluster.ok() ? "the stable cut has not passed them" : std::string(cluster.status().message());
    if (!cluster.ok()) continue;
    const StableCutInfo& cut = cluster->stable_cut;
    // The coordinator's clock may be ahead of the cluster's time, and the answering node's behind it.
    if (cut.lag_ms && absl::Milliseconds(*cut.lag_ms) + 2 * wait.clock_drift < waited)
      return absl::OkStatus();
    if (!cut.blocked_by.empty())
      why = "node " + cut.blocked_by.front().node + ": " + cut.blocked_by.front().why;
    uint64_t hints = 0;
    for (const NodeStatus& node : cluster->nodes) hints += node.hints_held;
    if (hints < fewest_hints) progress_at = waited;
    fewest_hints = std::min(fewest_hints, hints);
  }
  return absl::UnavailableError(
      "all keys were restored, but some regions may still lack them (" + why +
      "). The nodes pass them on by themselves; keep the backup until gyre cluster status says converged");
}

}  // namespace gyre::backup
