// Reads the members and keyspaces of a topology.
#include "client/sdk/transport/cluster/cluster_map.h"

#include <map>
#include <utility>

#include "ring/regions.h"

namespace gyre {
inline namespace sdk_v1 {
namespace {

Member MemberOfNode(NodeId id, const v1::Node& wire) {
  Member member = {.id = id, .zone = wire.zone(), .weight = wire.weight(), .tokens = {}};
  for (const uint64_t token : wire.tokens()) member.tokens.push_back(Token{token});
  return member;
}

std::optional<Routing::Input> ServingOf(const v1::Topology& topology, const Routing::Input& newest) {
  std::map<std::string, const v1::Node*> ring;  // by id
  for (const v1::Node& wire : topology.serving_ring()) ring[wire.id()] = &wire;
  if (ring.empty()) return std::nullopt;
  Routing::Input serving = newest;
  for (Routing::Node& node : serving.nodes) {
    if (const auto placed = ring.find(ToString(node.member.id)); placed != ring.end()) {
      node.member = MemberOfNode(node.member.id, *placed->second);
    } else {
      node.member.tokens.clear();  // it is joining
    }
  }
  return serving;
}

Rank OpinionOf(const v1::Node& wire) {
  if (wire.state() == v1::Node::DOWN) return Rank::kDown;
  if (wire.state() == v1::Node::SUSPECT) return Rank::kSuspect;
  return wire.facts().filling() ? Rank::kRefilling : Rank::kHealthy;
}

size_t CopiesOfRegion(const v1::Keyspace& keyspace, std::string_view region) {
  for (const v1::RegionCopies& each : keyspace.copies()) {
    if (each.region() == region) return each.n();
  }
  return keyspace.copies().empty() ? keyspace.n() : 0;
}

}  // namespace

std::vector<std::reference_wrapper<const v1::Node>> NodesOfAllRegions(const v1::Topology& topology) {
  std::vector<std::reference_wrapper<const v1::Node>> nodes(topology.nodes().begin(), topology.nodes().end());
  nodes.insert(nodes.end(), topology.distant_nodes().begin(), topology.distant_nodes().end());
  return nodes;
}

absl::StatusOr<Ring> RingOfAllRegions(const v1::Topology& topology) {
  std::vector<Member> members;
  for (const v1::Node& wire : NodesOfAllRegions(topology)) {
    if (NodeId id; wire.member() && ParseNodeId(wire.id(), id))
      members.emplace_back(MemberOfNode(id, wire)).region = wire.region();
  }
  return Ring::Build(std::move(members));
}

ClusterMap MapOf(const v1::Topology& topology, absl::FunctionRef<PeerId(const std::string&)> peer_of,
                 std::string_view region) {
  region = RegionOrDefault(region);
  ClusterMap map;
  for (const v1::Keyspace& keyspace : topology.keyspaces()) {
    map.routing.replicas[keyspace.name()] = CopiesOfRegion(keyspace, region);
    if (const PartitionRule rule = {keyspace.partition_until(), keyspace.partition_bytes()})
      map.routing.partitions[keyspace.name()] = rule;
    if (keyspace.r().name() == v1::Replicas::ONE || keyspace.r().count() == 1)
      map.read_by_one.insert(keyspace.name());
    if (keyspace.conflict() == "linearizable") map.linearizable.insert(keyspace.name());
  }
  for (const v1::Node& wire : NodesOfAllRegions(topology)) {
    NodeId id;
    if (!wire.member() || !ParseNodeId(wire.id(), id)) continue;
    Routing::Node node = {.member = MemberOfNode(id, wire)};
    const Rank opinion = OpinionOf(wire);
    const bool up = opinion < Rank::kSuspect;
    if (!wire.given_up() && !wire.address().empty()) node.peer = peer_of(wire.address());
    const bool is_near = RegionOrDefault(wire.region()) == region;
    if (node.peer != kNoPeer && is_near) map.members.push_back(node.peer);
    if (node.peer != kNoPeer && is_near && opinion != Rank::kHealthy) map.opinions[node.peer] = opinion;
    if (node.peer != kNoPeer) (is_near ? map.by_node : map.distant)[id.value] = node.peer;
    if (node.peer != kNoPeer && !up) map.absent.push_back(node.peer);
    map.all_up = map.all_up && (up || wire.given_up());
    if (is_near) map.routing.nodes.push_back(std::move(node));
  }
  if (RegionOrDefault(topology.region()) == region) map.serving = ServingOf(topology, map.routing);
  const bool is_calm = topology.serving_ring().empty() && map.all_up && map.opinions.empty();
  for (const std::string& name : map.linearizable) {
    if (is_calm && map.distant.empty() && map.members.size() >= 3 && map.routing.replicas[name] == 3)
      map.coordinated_anywhere.insert(name);
  }
  return map;
}

absl::StatusOr<KeyspaceRules> RulesIn(const v1::Topology& topology, const std::string& keyspace) {
  if (topology.cluster_id() == 0)
    return absl::UnavailableError("node " + topology.answered_by() + " belongs to no cluster yet; try again");
  for (const v1::Keyspace& each : topology.keyspaces()) {
    if (each.name() == keyspace)
      return KeyspaceRules{keyspace, each.conflict(), each.partition_until(), each.partition_bytes()};
  }
  const std::string missing = "keyspace \"" + keyspace + "\" does not exist";
  if (topology.hidden_keyspaces() > 0)
    return absl::PermissionDeniedError(missing + ", or this client has no permission in it");
  return WithReason(absl::InvalidArgumentError(missing), Reason::kNoSuchKeyspace);
}

}  // namespace sdk_v1
}  // namespace gyre
