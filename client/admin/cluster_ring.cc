// From the SDK's types to those of the ring.
#include "client/admin/cluster_ring.h"

#include <algorithm>

namespace gyre {
inline namespace sdk_v1 {
namespace {

// What is unset is a quorum.
ReplicaCount ReplicaCountOf(const std::optional<Replicas>& replicas) {
  if (!replicas || *replicas == Replicas::Quorum()) return {ReplicaCount::How::kQuorum};
  if (*replicas == Replicas::One()) return {ReplicaCount::How::kOne};
  if (*replicas == Replicas::All()) return {ReplicaCount::How::kAll};
  return {ReplicaCount::How::kCount, replicas->count()};
}

}  // namespace

absl::StatusOr<Ring> RingOf(const ClusterInfo& info) {
  std::vector<Member> members;
  for (const NodeStatus& node : info.nodes) {
    if (!node.member || node.tokens.empty()) continue;
    Member member{.id = {}, .zone = node.zone, .weight = node.weight, .tokens = {}};
    if (!ParseNodeId(node.id, member.id)) return absl::InternalError("the id " + node.id + " is none");
    for (const uint64_t token : node.tokens) member.tokens.push_back(Token{token});
    members.push_back(std::move(member));
  }
  return Ring::Build(std::move(members));
}

Replication ReplicationOf(const Ring& ring, const KeyspaceInfo& keyspace) {
  return {ring, std::clamp<size_t>(keyspace.n, 1, Ring::kPreferencesMax), ReplicaCountOf(keyspace.r),
          ReplicaCountOf(keyspace.w)};
}

}  // namespace sdk_v1
}  // namespace gyre
