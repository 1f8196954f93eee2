// From the SDK's types to those of the ring.
#include "client/sdk/admin/cluster_ring.h"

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
    Member member{.id = {}, .zone = node.zone, .weight = node.weight, .tokens = {}, .region = node.region};
    if (!ParseNodeId(node.id, member.id)) return absl::InternalError("the id " + node.id + " is none");
    for (const uint64_t token : node.tokens) member.tokens.push_back(Token{token});
    members.push_back(std::move(member));
  }
  return Ring::Build(std::move(members));
}

Replication ReplicationOf(const Ring& ring, const KeyspaceInfo& keyspace) {
  return {ring,
          keyspace.n,
          RingCopiesOf(keyspace.copies),
          keyspace.local_quorums,
          ReplicaCountOf(keyspace.r),
          ReplicaCountOf(keyspace.w)};
}

std::vector<RegionCopies> RingCopiesOf(const std::vector<CopiesInRegion>& copies) {
  std::vector<RegionCopies> converted;
  converted.reserve(copies.size());
  for (const auto& [region, n] : copies) converted.push_back({region, static_cast<int>(n)});
  return converted;
}

std::vector<CopiesInRegion> SdkCopiesOf(const std::vector<RegionCopies>& copies) {
  std::vector<CopiesInRegion> converted;
  converted.reserve(copies.size());
  for (const auto& [region, n] : copies) converted.push_back({region, static_cast<uint32_t>(n)});
  return converted;
}

}  // namespace sdk_v1
}  // namespace gyre
