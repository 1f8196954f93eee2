// Each node must know a keyspace before it can take a key of it.
#include "client/backup/restore/new_keyspaces.h"

#include <absl/time/clock.h>
#include <algorithm>

#include "client/common/store/side_by_side.h"
#include "storage/time/steady_now.h"

namespace gyre::backup {
namespace {

absl::Status AwaitLayout(const ClusterAccess& access, uint64_t epoch) {
  const absl::Time give_up = SteadyNow() + absl::FromChrono(access.timeout);
  for (;; absl::SleepFor(absl::Milliseconds(50))) {
    // A hung node can use up the whole time in one round. The next round then finds that it is down.
    const bool is_last_round = SteadyNow() > give_up;
    const absl::StatusOr<ClusterInfo> cluster = access.Status();
    if (!cluster.ok()) return cluster.status();
    absl::Status status = SideBySide(cluster->nodes.size(), [&](size_t i) {
      const NodeStatus& node = cluster->nodes[i];
      if (!node.member || node.state != "up") return absl::OkStatus();
      const absl::StatusOr<ClusterInfo> seen = access.AdminOf(node).ClusterStatus();
      if (seen.ok() && seen->layout_epoch >= epoch) return absl::OkStatus();
      return absl::UnavailableError("the new keyspaces have not reached all nodes yet; try again");
    });
    if (status.ok() || is_last_round) return status;
  }
}

}  // namespace

absl::Status MakeKeyspaces(const ClusterAccess& access, std::span<const SavedKeyspace> keyspaces,
                           std::span<const KeyspaceChange> changes) {
  const absl::StatusOr<ClusterInfo> cluster = access.Status();
  if (!cluster.ok()) return cluster.status();
  uint64_t epoch = 0;
  for (KeyspaceInfo keyspace : keyspaces) {
    if (std::ranges::count(cluster->keyspaces, keyspace.name, &KeyspaceInfo::name) > 0) continue;
    keyspace.id = 0;
    const absl::StatusOr<KeyspaceResult> made = access.Admin().CreateKeyspace(keyspace);
    if (!made.ok())
      return {made.status().code(),
              "keyspace " + keyspace.name + ": " + std::string(made.status().message())};
    epoch = made->layout_epoch;
  }
  for (const KeyspaceChange& change : changes) {
    const absl::StatusOr<KeyspaceResult> set = access.Admin().SetKeyspace(change);
    if (!set.ok())
      return {set.status().code(), "keyspace " + change.name + ": " + std::string(set.status().message())};
    epoch = set->layout_epoch;
  }
  return epoch == 0 ? absl::OkStatus() : AwaitLayout(access, epoch);
}

}  // namespace gyre::backup
