// Reads the members and keyspaces of a topology.
#include "client/cluster_map.h"

#include <utility>

namespace gyre {
inline namespace sdk_v1 {

ClusterMap MapOf(const v1::Topology& topology, absl::FunctionRef<PeerId(const std::string&)> peer_of) {
  ClusterMap map;
  map.routing.epoch = topology.layout_epoch();
  for (const v1::Keyspace& keyspace : topology.keyspaces()) {
    map.routing.replicas[keyspace.name()] = keyspace.n();
    if (const PartitionRule rule = {keyspace.partition_until(), keyspace.partition_bytes()})
      map.routing.partitions[keyspace.name()] = rule;
    if (keyspace.r().name() == v1::Replicas::ONE || keyspace.r().count() == 1)
      map.read_by_one.insert(keyspace.name());
    if (keyspace.conflict() == "linearizable") map.linearizable.insert(keyspace.name());
  }
  for (const v1::Node& wire : topology.nodes()) {
    Routing::Node node{.member = {.id = {}, .zone = wire.zone(), .weight = wire.weight(), .tokens = {}},
                       .peer = kNoPeer,
                       .state = Routing::State::kUp};
    if (!wire.member() || !ParseNodeId(wire.id(), node.member.id)) continue;
    for (const uint64_t token : wire.tokens()) node.member.tokens.push_back(Token{token});
    if (wire.state() == v1::Node::SUSPECT) node.state = Routing::State::kSuspect;
    if (wire.state() == v1::Node::DOWN) node.state = Routing::State::kDown;
    const bool up = node.state == Routing::State::kUp;
    if (!wire.given_up() && !wire.address().empty()) node.peer = peer_of(wire.address());
    if (node.peer != kNoPeer) map.members.push_back(node.peer);
    if (node.peer != kNoPeer && !up) map.absent.push_back(node.peer);
    map.all_up = map.all_up && (up || wire.given_up());
    map.routing.nodes.push_back(std::move(node));
  }
  return map;
}

}  // namespace sdk_v1
}  // namespace gyre
