// Rows on a node that is no longer their replica: last copies survive, and deleted values do not.
#include <gtest/gtest.h>

#include "tests/cases/scripted_cluster.h"

namespace gyre::cases {
namespace {

// Node 0 is the only member. Its keys have N = 1, and lie below the stable cut.
struct LeftoverRows : testing::Test {
  static constexpr int kKeys = 40;
  LeftoverRows() {
    for (int i = 0; i < kKeys; ++i) cluster.Put(0, {.keyspace = "one", .key = KeyOf(i), .value = "v"});
    const Timestamp written = cluster.core(0).replica().clock().last_counter();
    EXPECT_TRUE(cluster.RunUntil([&] { return cluster.CutOfAll(0) > written; }));
  }
  // Ends before the old replicas have handed over their rows.
  void Move(const std::vector<size_t>& members) {
    cluster.BeginMove(cluster.WithMembers(members));
    EXPECT_TRUE(cluster.RunUntil([&] { return !cluster.moving(); }));
  }
  void LoseTheDiskOfNode1() {
    EXPECT_GT(cluster.RowsOnDisk(1), 0u);
    cluster.Kill(1);
    cluster.node(1).LoseDisk();
    cluster.Start(1);
    EXPECT_TRUE(cluster.RunUntil([&] { return !cluster.core(1).replica().refilling(); }));
    EXPECT_EQ(cluster.RowsOnDisk(1), 0u);
  }
  int KeysAtTheEnd() {
    EXPECT_TRUE(cluster.RunUntilMoved());
    int keys = 0;
    for (int i = 0; i < kKeys; ++i) {
      if (!cluster.Get(0, {.keyspace = "one", .key = KeyOf(i)}).values.empty()) ++keys;
    }
    return keys;
  }

  ScriptedCluster cluster{{.nodes = 3, .members = 1, .keyspaces = {{.name = "one", .n = 1}}}};
};

TEST_F(LeftoverRows, AreTakenByANewReplicaThatHasLostThem) {
  Move({0, 1});
  LoseTheDiskOfNode1();
  EXPECT_EQ(KeysAtTheEnd(), kKeys);
}

TEST_F(LeftoverRows, StayWhenTheirRangeReturns) {
  Move({0, 1});
  LoseTheDiskOfNode1();
  Move({0});
  EXPECT_EQ(KeysAtTheEnd(), kKeys);
}

TEST_F(LeftoverRows, AreHandedOverByTheNewcomerOfAnAbortedRebalance) {
  Move({0, 1});
  ASSERT_TRUE(cluster.RunUntilMoved());
  // A full disk holds node 2 up, so that its whole join falls between two ticks of the stable cut.
  cluster.node(2).Push(StoreHealth{.status = absl::ResourceExhaustedError("full")});
  cluster.BeginMove(cluster.WithMembers({2}));
  cluster.Run(Millis(400));
  cluster.node(2).Push(StoreHealth{});
  ASSERT_TRUE(cluster.RunUntil([&] { return cluster.RowsOnDisk(2) == size_t{kKeys}; }));
  ASSERT_EQ(cluster.core(2).replica().cuts().vouched, Timestamp());
  // Real members confirm no new cut until such a newcomer has handed over. A scripted cluster would go on.
  const Timestamp confirmed = cluster.core(2).replica().cuts().heard_of;
  cluster.SetFilter([confirmed](size_t, size_t, const Message& message) {
    const auto* const state = std::get_if<peer::Heartbeat>(&message.body);
    return state == nullptr || state->cuts.confirmed <= confirmed;
  });
  cluster.AbortMove();
  LoseTheDiskOfNode1();
  EXPECT_EQ(KeysAtTheEnd(), kKeys);
}

// Node 1 is down from the start, so no member ever confirms a timestamp.
TEST(LeftoverRowsOfANewCluster, StayWhenAnAbortedJoinIsRepeated) {
  ScriptedCluster cluster({.nodes = 3, .members = 2, .keyspaces = {{.name = "one", .n = 1}}});
  cluster.Kill(1);
  std::set<std::string> on_node_0;
  for (int i = 0; i < 40; ++i) {
    if (cluster.ReplicasOf(KeyOf(i), "one")[0] == 0) on_node_0.insert(KeyOf(i));
  }
  cluster.BeginMove(cluster.WithMembers({1, 2}));
  ASSERT_TRUE(
      cluster.RunUntil([&] { return cluster.core(2).layouts().moving() && cluster.core(2).steps().ready; }));
  const auto key = std::ranges::find_if(
      on_node_0, [&](const std::string& each) { return cluster.ReplicasOf(each, "one")[0] == 2; });
  ASSERT_NE(key, on_node_0.end());
  cluster.Put(0, {.keyspace = "one", .key = *key, .value = "v"});
  cluster.AbortMove();
  ASSERT_TRUE(cluster.RunUntil([&] { return !cluster.moving(); }));
  cluster.Kill(0);
  cluster.node(0).LoseDisk();
  cluster.Start(0);
  ASSERT_EQ(cluster.core(2).replica().cuts().heard_of, Timestamp());
  cluster.BeginMove(cluster.WithMembers({1, 2}));
  cluster.Run(Seconds(5));
  EXPECT_NE(cluster.node(2).Durable(cluster.RowKeyOf(*key, "one")), nullptr);
}

// Node 1 returns to fewer ranges than it had, so some of its old rows lie outside of them.
TEST_F(LeftoverRows, ThatHaveMissedTheirDeletesAreErasedWhenTheNodeJoinsAgain) {
  Move({0, 1});
  Move({0});
  cluster.Kill(1);
  ASSERT_GT(cluster.RowsOnDisk(1), 0u);
  for (int i = 0; i < kKeys; ++i) cluster.Delete(0, {.keyspace = "one", .key = KeyOf(i)});
  ASSERT_TRUE(cluster.RunUntilCollected());
  Layout next = cluster.WithMembers({0, 1});
  next.members.back().tokens.resize(1);
  cluster.BeginMove(next);
  cluster.Start(1);
  EXPECT_EQ(KeysAtTheEnd(), 0);
}

TEST_F(LeftoverRows, AreStillErasedIfAKeyspaceIsCreatedAndANodeIsDeclaredDeadMeanwhile) {
  Move({0, 1});
  Move({0});
  cluster.Kill(1);
  for (int i = 0; i < kKeys; ++i) cluster.Delete(0, {.keyspace = "one", .key = KeyOf(i)});
  ASSERT_TRUE(cluster.RunUntilCollected());
  cluster.BeginMove(cluster.WithMembers({0, 1, 2}));
  cluster.Start(1);
  cluster.node(1).Push(
      StoreHealth{.status = absl::ResourceExhaustedError("full")});  // It holds up the erasing.
  cluster.Run(Seconds(2));
  ASSERT_GT(cluster.RowsOnDisk(1), 0U);
  cluster.ChangeKeyspaces(*WithKeyspace(cluster.view().layout, {.name = "two", .n = 1}));
  cluster.GiveUp(2);
  cluster.Run(Millis(100));
  cluster.node(1).Push(StoreHealth{});
  ASSERT_TRUE(cluster.RunUntil([&] { return cluster.core(1).steps().ready; }));
  EXPECT_EQ(cluster.RowsOnDisk(1), 0U);
}

}  // namespace
}  // namespace gyre::cases
