// A client reads its own writes, whatever a rebalance does to its group.
#include <gtest/gtest.h>

#include "tests/sim/regions/region_scene.h"

namespace gyre::sim {
namespace {

// The east is the nodes 0 to 2, the west 3 to 5, and the north 6 to 8.
struct RegroupingCase {
  const char* name;
  KeyspaceSpec before;
  MemberChanges::Placement change;
  size_t writer;
  std::set<size_t> holders;  // Only these have the write when the rebalance begins.
  size_t reader;
};

std::vector<RegroupingCase> RegroupingCases() {
  const KeyspaceSpec both = Carts("east=3,west=3");
  return {
      {"the west is added", Carts("east=3"), {"carts", {{"west", 3}}}, 1, {1, 2}, 3},
      {"the west is removed", both, {"carts", {{"west", 0}}}, 4, {4, 5}, 3},
      {"the home is removed", both, {"carts", {{"east", 0}}, "west"}, 1, {1, 2}, 0},
      {"the home changes", both, {"carts", {}, "west"}, 1, {1, 2}, 6},
      {"the west moves north, for a client there",
       both,
       {"carts", {{"west", 0}, {"north", 3}}},
       1,
       {1, 2},
       6},
      {"the west moves north, for a client that stays",
       both,
       {"carts", {{"west", 0}, {"north", 3}}},
       4,
       {4, 5},
       3},
      {"local becomes global", both, {"carts", {}, "", false}, 4, {4, 5}, 3},
      {"global becomes local", Carts("east=3,west=3", false), {"carts", {}, "", true}, 5, {0, 1, 2, 5}, 3},
  };
}

TEST(RegroupingSim, NewGroupsHaveTheWritesOfAllOldOnes) {
  for (const RegroupingCase& each : RegroupingCases()) {
    SCOPED_TRACE(each.name);
    RegionScene scene("east=3,west=3,north=3", {each.before});
    scene.Confine(each.holders);
    ASSERT_EQ(scene.Put(each.writer, "milk"), absl::OkStatus());
    ASSERT_EQ(scene.Apply({.placements = {each.change}}), absl::OkStatus());
    EXPECT_FALSE(scene.EverMisses(each.reader, Seconds(20)));
    scene.Release();
    ASSERT_TRUE(scene.RebalanceEnds());
    for (size_t node = 0; node < scene.cluster.size(); ++node)
      EXPECT_EQ(scene.Get(node, ReplicaCount::How::kOne), "milk") << node;
  }
}

// The north takes the place of the east, and the south that of the west. But a client in the south has
// written to the home, which is the east.
TEST(RegroupingSim, ANewcomerDoesNotTrustTheNodeWhosePlaceItTakes) {
  RegionScene scene("east=1,west=1,north=1,south=1", {Carts("east=1,west=1")});
  scene.Confine({0, 2});
  ASSERT_EQ(scene.Put(3, "milk"), absl::OkStatus());
  const std::vector<RegionCopies> copies = {{"east", 0}, {"west", 0}, {"north", 1}, {"south", 1}};
  ASSERT_EQ(scene.Apply({.placements = {{"carts", copies, "north"}}}), absl::OkStatus());
  EXPECT_FALSE(scene.EverMisses(3, Seconds(20)));
  scene.Release();
  ASSERT_TRUE(scene.RebalanceEnds());
  EXPECT_EQ(scene.Get(3), "milk");
}

// The west has its rows, and reads are about to switch to it. Its writes still go to the east first.
TEST(RegroupingSim, AForwardedWriteCountsTheGroupOfItsClient) {
  RegionScene scene("east=3,west=3", {Carts("east=3")});
  scene.cluster.node(2).Push(ControlMoves{.paused = true});
  ASSERT_EQ(scene.Apply({.placements = {{"carts", {{"west", 3}}}}}), absl::OkStatus());
  scene.cluster.Run(Seconds(10));
  for (const size_t node : {3, 4, 5}) ASSERT_TRUE(scene.cluster.core(node).rebalance().synced());
  ASSERT_TRUE(scene.cluster.core(3).layouts().reads_other);

  scene.Confine({0, 1, 2});
  EXPECT_EQ(scene.Put(3, "milk").code(), absl::StatusCode::kUnknown);
  EXPECT_EQ(scene.Put(0, "tea"), absl::OkStatus()) << "clients in the east never wait for the west";
}

// Nodes 4 and 5 are replaced. They are cut off before they hear that reads switch. They are only two of six
// copies, but a quorum of the west, so they can still answer a get by the old layout.
TEST(RegroupingSim, AStepWaitsForAQuorumOfEachGroup) {
  RegionScene scene("east=3,west=3", {Carts("east=3,west=3")});
  CalmCluster& cluster = scene.cluster;
  MemberChanges changes;
  for (const size_t old : {4, 5})
    changes.replace.push_back(
        {cluster.node(old).id(), {.node = cluster.node(cluster.AddNode("west")).id(), .region = "west"}});
  cluster.Run(Seconds(3));
  ASSERT_EQ(scene.Apply(changes), absl::OkStatus());
  const auto have_synced = [&] {
    return std::ranges::all_of(std::array{6u, 7u}, [&](size_t node) {
      return cluster.core(node).layouts().moving() && cluster.core(node).rebalance().synced();
    });
  };
  ASSERT_TRUE(cluster.world().Await(have_synced, Seconds(20), Duration(100)));
  cluster.Partition({4, 5});
  cluster.Run(Seconds(20));

  EXPECT_EQ(scene.Put(3, "milk").code(), absl::StatusCode::kUnavailable);
  EXPECT_EQ(scene.Get(4), "nothing");
  cluster.JoinRegions();
  ASSERT_TRUE(scene.RebalanceEnds());
  EXPECT_EQ(scene.Put(3, "milk"), absl::OkStatus());
}

// The stable cut has got far. Nodes 3 and 4 join in the west, and get no message of the east's event loops.
void JoinWithoutHearingTheCut(RegionScene& scene) {
  CalmCluster& cluster = scene.cluster;
  MemberChanges changes;
  for (int i = 0; i < 2; ++i)
    changes.add.push_back({.node = cluster.node(cluster.AddNode("west")).id(), .region = "west"});
  cluster.Run(Seconds(30));
  cluster.loses = [](size_t from, size_t to, const Message&) { return from < 3 && to >= 3; };
  ASSERT_EQ(scene.Apply(changes), absl::OkStatus());
}

TEST(RegroupingSim, NewcomersWithoutCopiesLearnTheCutFromAnOldMember) {
  RegionScene scene("east=3", {Carts("east=3")});
  JoinWithoutHearingTheCut(scene);
  scene.cluster.Run(Seconds(10));
  scene.Release();
  EXPECT_TRUE(scene.RebalanceEnds());
  EXPECT_EQ(scene.cluster.world().violations(), std::vector<std::string>());
}

TEST(RegroupingSim, ANewcomerWithoutCopiesIsAwaited) {
  RegionScene scene("east=3", {Carts("east=3")});
  JoinWithoutHearingTheCut(scene);
  scene.cluster.Run(Millis(100));
  scene.cluster.CutOffRegion("west");
  scene.cluster.Run(Seconds(30));
  scene.cluster.JoinRegions();
  scene.cluster.Run(Seconds(3));
  scene.Release();
  EXPECT_TRUE(scene.RebalanceEnds());
  EXPECT_EQ(scene.cluster.world().violations(), std::vector<std::string>());
}

TEST(RegroupingSim, AnAbortBringsBackCopiesHomeAndQuorums) {
  RegionScene scene("east=3,west=3", {Carts("east=3", /*local_quorums=*/false)});
  const KeyspaceSpec before = *scene.cluster.core(0).layouts().view->Keyspace("carts");
  scene.cluster.node(2).Push(ControlMoves{.paused = true});
  ASSERT_EQ(scene.Apply({.placements = {{"carts", {{"west", 3}}, "west", true}}}), absl::OkStatus());
  scene.cluster.Run(Seconds(3));
  ASSERT_EQ(scene.Put(3, "milk"), absl::OkStatus());
  ASSERT_EQ(scene.cluster.Change(0, LayoutChange::Abort{}), absl::OkStatus());
  scene.cluster.node(2).Push(ControlMoves{.paused = false});
  EXPECT_FALSE(scene.EverMisses(3, Seconds(20)));
  EXPECT_EQ(*scene.cluster.core(3).layouts().view->Keyspace("carts"), before);
  EXPECT_EQ(scene.Holders(), (std::set<size_t>{0, 1, 2}));
}

}  // namespace
}  // namespace gyre::sim
