// From the active layouts to a watcher's sources.
#include "server/core/watch/sources.h"

#include <algorithm>
#include <set>

#include "ring/features.h"
#include "server/core/layout/replica_set.h"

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
                                 const ChangesCall& call) {
  const bool one_token = call.whole_key || !keyspace.partition.PartitionOf(call.prefix).empty();
  std::set<NodeId> nodes;
  size_t replicas = SIZE_MAX;
  for (const View* view : {layouts.view.get(), layouts.other.get()}) {
    const KeyspaceSpec* const there = view == nullptr ? nullptr : view->Keyspace(keyspace.id);
    if (there == nullptr) continue;
    const ReplicaSet holders = ReplicaSet::Of(*view, *there, keyspace.partition.TokenOf(call.prefix));
    replicas = std::min(replicas, holders.ids().size());
    nodes.insert(holders.ids().begin(), holders.ids().end());
    if (one_token) continue;
    for (const Member& member : view->layout.members) nodes.insert(member.id);
  }
  // A member can leave without a fence, if all others have its rows already.
  const Layout& layout = layouts.view->layout;
  const uint64_t placement = layout.cluster_id ^ layout.fence << 24 ^ layout.members.size() << 1;
  ChangesResult::Sources sources = {.version = SourcesVersionOf(layouts),
                                    .placement = layouts.moving() ? 0 : placement | 1,
                                    .keyspace_id = keyspace.id,
                                    .replicas = static_cast<uint32_t>(replicas),
                                    .first_cluster_id = FirstClusterIdOf(layouts)};
  for (const NodeId node : nodes)
    (layouts.GaveUp(node) ? sources.given_up : sources.nodes).push_back(node.value);
  return sources;
}

absl::Status TakesRelayedPolls(NodeId source, std::string_view version) {
  if (!Predates(feature::kRelayedWatch, version)) return absl::OkStatus();
  return absl::UnavailableError(WhyHeldBack(feature::kRelayedWatch, "node " + ToString(source), version));
}

}  // namespace gyre
