// Regions on the wire.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "server/lane/machine_clock.h"
#include "server/rpc/admin/cluster_status.h"
#include "server/rpc/admin/convert_plan.h"
#include "server/rpc/base/convert_layout.h"
#include "server/rpc/base/topology.h"
#include "tests/server/core/layout/sites.h"

namespace gyre::sites {
namespace {

v1::ClusterStatusReply StatusAt(NodeId node, const Layouts& layouts) {
  ClusterState state;
  state.SetLayouts(layouts);
  MachineClock clock;
  const LaneStats stats;
  const std::function<Liveness(NodeId)> up = [](NodeId) { return Liveness{Liveness::State::kUp}; };
  v1::ClusterStatusReply status;
  FillClusterStatus({node, clock, state, stats, up}, status);
  return status;
}

TEST(RegionsOnWire, AnOlderNodeFindsNoMembersInTheLayout) {
  v1::Layout wire;
  FromLayout(Shop(), wire);
  EXPECT_EQ(ToLayout(wire).value(), Shop());
  EXPECT_EQ(wire.members_size(), 0);
}

TEST(RegionsOnWire, TheTopologyListsDistantNodesApart) {
  const Layouts layouts = {.view = *MakeView(*WithMembers(Shop(), Joining("west", {W4}))),
                           .other = *MakeView(Shop()),
                           .reads_other = true};
  v1::ClusterStatusReply status = StatusAt(W2, layouts);
  EXPECT_EQ(status.other_keyspaces_size(), 2);
  EXPECT_EQ(status.region_losses_size(), 3);
  v1::Topology topology = status.topology();
  FillServingRing(layouts, topology);
  SetDistantNodesApart(topology);
  EXPECT_EQ(topology.region(), "west");
  EXPECT_EQ(topology.nodes_size(), 4);
  for (const v1::Node& node : topology.nodes()) EXPECT_EQ(node.region(), "west");
  EXPECT_EQ(topology.distant_nodes_size(), 4);
  ASSERT_EQ(topology.serving_ring_size(), 3);
  EXPECT_EQ(topology.serving_ring(0).id(), ToString(W1));
}

TEST(RegionsOnWire, AClusterWithoutThemSaysNoWord) {
  v1::ClusterStatusReply status = StatusAt(E1, {*MakeView(Unnamed())});
  EXPECT_EQ(status.topology().nodes(0).tokens_size(), 16);
  EXPECT_THAT(status.DebugString(), testing::Not(testing::HasSubstr("region")));
}

TEST(RegionsOnWire, ChangesOfRegionsSurviveTheWire) {
  const ClusterState::Known known = {{W4, {.id = W4, .region = "west"}}};
  const MemberChanges placing = {.placements = {{"c*", {{"west", 0}}, "east", false}, {"d"}}};
  const std::pair<Layout, MemberChanges> rows[] = {{Shop(), placing},
                                                   {Shop(), {.remove = {N1}}},
                                                   {Unnamed(), Joining("west", {W4})},
                                                   {Unnamed(), {.name_region = "east"}}};
  for (const auto& [layout, changes] : rows) {
    v1::MemberChanges wire;
    FromMemberChanges(changes, wire);
    EXPECT_EQ(ToMemberChanges(**MakeView(layout), known, wire).value(), changes);
  }
}

}  // namespace
}  // namespace gyre::sites
