// From the active layouts to a watcher's sources.
#include "server/core/watch/sources.h"

#include <algorithm>
#include <set>

namespace gyre {

// The side that takes over may be some epochs behind the side that is lost.
uint64_t SourcesVersionOf(const Layouts& layouts) {
  const Layout& layout = layouts.view->layout;
  return uint64_t{layout.former_ids.size()} << 48 | layout.epoch << 1 | (layouts.moving() ? 0 : 1);
}

uint64_t FirstClusterIdOf(const Layouts& layouts) {
  const Layout& layout = layouts.view->layout;
  return layout.former_ids.empty() ? layout.cluster_id : layout.former_ids.front();
}

ChangesResult::Sources SourcesOf(const Layouts& layouts, const KeyspaceSpec& keyspace,
                                 const ChangesCall& call, std::string_view region) {
  const bool one_token = call.whole_key || !keyspace.partition.PartitionOf(call.prefix).empty();
  std::set<NodeId> nodes;
  size_t replicas = SIZE_MAX;
  for (const View* view : {layouts.view.get(), layouts.other.get()}) {
    const KeyspaceSpec* const there = view == nullptr ? nullptr : view->Keyspace(keyspace.id);
    if (there == nullptr) continue;
    const Replication group = view->ReplicationOf(*there).GroupOf(region);
    replicas = std::min(replicas, group.copies());
    for (const NodeId node : group.NodesOf(group.HoldersOf(keyspace.partition.TokenOf(call.prefix))))
      nodes.insert(node);
    if (one_token) continue;
    for (const Member& member : view->layout.members) {
      if (group.CopiesIn(member.region) > 0) nodes.insert(member.id);
    }
  }
  // A member can leave without a fence, if all others have its rows already.
  const Layout& layout = layouts.view->layout;
  const uint64_t placement = layout.cluster_id ^ layout.fence << 24 ^ layout.members.size() << 1;
  ChangesResult::Sources sources = {.version = SourcesVersionOf(layouts),
                                    .placement = layouts.moving() ? 0 : placement | 1,
                                    .keyspace_id = keyspace.id,
                                    .replicas = static_cast<uint32_t>(replicas),
                                    .first_cluster_id = FirstClusterIdOf(layouts),
                                    .region = std::string(region)};
  for (const NodeId node : nodes)
    (layouts.GaveUp(node) ? sources.given_up : sources.nodes).push_back(node.value);
  return sources;
}

absl::Status CheckSourcesAreNear(const Layouts& layouts, const KeyspaceSpec& keyspace,
                                 const ChangesResult::Sources& sources) {
  // A node that is no member cannot tell, and leaves it to the sources.
  if (sources.region.empty()) return absl::OkStatus();
  for (const uint64_t node : sources.nodes) {
    const std::string_view region = layouts.RegionOf(NodeId{node});
    if (region == sources.region) continue;
    return absl::InvalidArgumentError("a watch of keyspace \"" + keyspace.name +
                                      "\" must ask nodes in region " + std::string(region) +
                                      "; set `relay` in the poll, so that this node passes it on");
  }
  return absl::OkStatus();
}

}  // namespace gyre
