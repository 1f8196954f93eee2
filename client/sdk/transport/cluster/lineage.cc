// Tells a cluster's successor from the side that it left behind.
#include "client/sdk/transport/cluster/lineage.h"

#include <algorithm>

#include "client/sdk/transport/cluster/cluster_map.h"
#include "ring/ring.h"

namespace gyre {
inline namespace sdk_v1 {

Lineage::Origin Lineage::OriginOf(const v1::Topology& topology) {
  return {.cluster = topology.cluster_id(),
          .former = {topology.former_cluster_ids().begin(), topology.former_cluster_ids().end()},
          .node = topology.answered_by(),
          .region = topology.region()};
}

bool Lineage::Disowns(const Origin& origin) const {
  if (std::ranges::count(given_up_, origin.node) > 0) return true;
  if (origin.cluster == cluster_ || IsSucceededBy(origin)) return false;
  const auto was_ours = [this](uint64_t id) { return std::ranges::count(former_, id) > 0; };
  // The lost side may have made a take-over of its own. It then lists an id of ours, but not the present one.
  return was_ours(origin.cluster) || std::ranges::any_of(origin.former, was_ours);
}

bool Lineage::IsSucceededBy(const Origin& origin) const {
  return std::ranges::count(origin.former, cluster_) > 0;
}

bool Lineage::IsStranger(const Origin& origin) const {
  return cluster_ != 0 && origin.cluster != 0 && origin.cluster != cluster_ && !IsSucceededBy(origin) &&
         !Disowns(origin);
}

void Lineage::Follow(const v1::Topology& topology) {
  cluster_ = topology.cluster_id();
  former_.assign(topology.former_cluster_ids().begin(), topology.former_cluster_ids().end());
  for (const v1::Node& node : NodesOfAllRegions(topology)) {
    if (!node.given_up() || std::ranges::count(given_up_, node.id()) > 0) continue;
    if (given_up_.size() == Ring::kMembersMax) given_up_.pop_front();
    given_up_.push_back(node.id());
  }
}

}  // namespace sdk_v1
}  // namespace gyre
