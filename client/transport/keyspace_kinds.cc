// Reads the conflict rules and the nodes' releases from a topology.
#include "client/transport/keyspace_kinds.h"

#include <algorithm>

#include "client/transport/cluster/cluster_map.h"
#include "ring/features.h"

namespace gyre {
inline namespace sdk_v1 {

KeyspaceKinds::KeyspaceKinds(const v1::Topology& topology) {
  for (const v1::Keyspace& keyspace : topology.keyspaces()) {
    if (keyspace.conflict() == "siblings") kinds_[keyspace.name()] = KeyspaceKind::kSiblings;
    if (keyspace.conflict() == "last-write-wins") kinds_[keyspace.name()] = KeyspaceKind::kLastWriteWins;
    if (keyspace.conflict() == "linearizable") kinds_[keyspace.name()] = KeyspaceKind::kLinearizable;
  }
  // Any member may coordinate a write, because nodes forward calls.
  limits_enforced_ = std::ranges::none_of(NodesOfAllRegions(topology), [](const v1::Node& node) {
    if (!node.member() || node.given_up()) return false;
    const std::string& version = node.facts().version();
    return version.empty() ? node.state() == v1::Node::UP : Predates(feature::kTimestampLimits, version);
  });
}

WriteConditions KeyspaceKinds::Of(const std::string& keyspace) const {
  const auto found = kinds_.find(keyspace);
  return {found == kinds_.end() ? KeyspaceKind::kUnknown : found->second, limits_enforced_};
}

}  // namespace sdk_v1
}  // namespace gyre
