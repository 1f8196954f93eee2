// What gossip and a topology weigh on the wire, for 300 nodes and 100 keyspaces.
#include <cstdio>
#include <gtest/gtest.h>

#include "server/lane/machine_clock.h"
#include "server/rpc/base/convert_control.h"
#include "server/rpc/base/topology.h"

namespace gyre {
namespace {

NodeInfoValue LargeNode(uint64_t id) {
  NodeInfoValue info = {.id = NodeId{id},
                        .address = "10.100.100.100:7470",
                        .peer_address = "10.100.100.100:7471",
                        .zone = "eu-central-1a",
                        .generation = 1'800'000'000'000,
                        .heartbeat = 13'000'000,
                        .facts = {.layout_epoch = 100, .version = "0.4.0"}};
  info.facts.keys = info.facts.bytes = info.facts.occupied_bytes = info.facts.scrubbed_ms = uint64_t{1} << 40;
  for (uint32_t keyspace = 1; keyspace <= 100; ++keyspace)
    info.facts.rows[keyspace] = {10'000'000, 10'000'000'000};
  return info;
}

TEST(WireSizes, ABriefTopologyKeepsTheTokensWithin100KB) {
  ClusterState::Known known;
  std::vector<FirstMember> members;
  for (uint64_t id = 1; id <= 300; ++id) {
    known[NodeId{id}] = LargeNode(id);
    known[NodeId{id}].name = std::string(64, 'n');
    members.push_back({NodeId{id}, known[NodeId{id}].zone});
  }
  Layout layout = FirstLayout(members);
  for (int i = 1; i < 100; ++i) layout = *WithKeyspace(layout, {.name = std::to_string(1'000'000'000 + i)});
  ClusterState state;
  state.SetLayouts({.view = *MakeView(layout)});
  state.SetKnown(known);
  MachineClock clock;
  const LaneStats stats;
  const std::function<Liveness(NodeId)> up = [](NodeId) {
    return Liveness{Liveness::State::kUp, Seconds(1'000'000)};
  };

  v1::Topology topology;
  FillTopology({NodeId{1}, clock, state, stats, up}, topology, TopologyDetail::kWithoutCounts);
  std::printf("%zu bytes\n", topology.ByteSizeLong());
  EXPECT_LT(topology.ByteSizeLong(), 100'000u);
  EXPECT_EQ(static_cast<size_t>(topology.nodes(299).tokens_size()), layout.members.back().tokens.size());
}

TEST(WireSizes, ABriefHelloKeepsAllHeartbeats) {
  control::Hello hello = {.known = {LargeNode(1)}, .brief = true, .accepted_nothing = true};
  for (uint64_t id = 2; id <= 300; ++id)
    hello.beats.push_back({NodeId{id}, 1'800'000'000'000 + id, 13'000'000 + id, id % 3 == 0});
  v1::ControlMessage wire;
  FromControl({.from = NodeId{1}, .body = hello}, wire);
  EXPECT_LT(wire.ByteSizeLong(), 8'000u);

  const auto read = std::get<control::Hello>(ToControl(wire)->body);
  EXPECT_EQ(read.beats, hello.beats);
  EXPECT_TRUE(read.brief);
  EXPECT_TRUE(read.accepted_nothing);
}

}  // namespace
}  // namespace gyre
