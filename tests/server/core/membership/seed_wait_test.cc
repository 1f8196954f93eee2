// New nodes join the cluster of their seeds, in any order of starts and with cut links.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "tests/server/core/membership/membership_cluster.h"

namespace gyre {
namespace {

// All nodes have the same seeds. An expectation of 0 stands for an unset cluster.bootstrap_expect.
struct SharedSeeds : MembershipCluster {
  using MembershipCluster::MembershipCluster;

  void AddExpecting(std::initializer_list<int> expectations) {
    for (const int expect : expectations)
      node(Add(std::max(expect, 1), {"a0", "a1", "a2"})).config.only_joins = expect == 0;
  }
  bool HasPromised(int i) { return node(i).disk.contains(MembershipKey("promise")); }
};

TEST(SeedWait, ANodeJoinsTheClusterOfItsSeeds) {
  SharedSeeds cluster(1);
  cluster.AddExpecting({1, 0});
  cluster.StartAll();
  cluster.Run(Seconds(1));
  EXPECT_TRUE(cluster.Agreed());
  EXPECT_FALSE(cluster.HasPromised(1));
}

TEST(SeedWait, NodesWithOnlySeedsWaitUntilASeedHasACluster) {
  SharedSeeds cluster(1);
  cluster.AddExpecting({1, 0, 0});
  for (const int i : {1, 2}) cluster.Start(i);
  cluster.Run(Seconds(120));
  EXPECT_THAT(cluster[1].obstacle(), testing::HasSubstr("asking its seeds"));
  EXPECT_FALSE(cluster.HasPromised(1) || cluster.HasPromised(2));
  cluster.Start(0);
  cluster.Run(Seconds(5));
  ASSERT_TRUE(cluster.Agreed());
  EXPECT_EQ(cluster[2].view()->layout.voters, std::vector{NodeId{1}});
}

// Returns how many nodes were told of a cluster before they had promised to form one.
size_t StartInRandomOrder(uint64_t seed) {
  constexpr int kNodes = 5;
  SharedSeeds cluster(seed);
  const auto below = [&](uint64_t bound) { return static_cast<int>(cluster.random()() % bound); };
  const int usual = 1 + below(3);
  for (int i = 0; i < kNodes; ++i) cluster.AddExpecting({i == 0 ? 1 : cluster.Chance(0.6) ? usual : 0});
  cluster.faults() = {.loss = 0.2, .duplicate = 0.1, .delay_max = Millis(1 + below(1500))};
  bool loses_layouts = cluster.Chance(0.5);  // Then a hello is all that a node learns of a cluster.
  std::set<std::pair<int, int>> cut;
  std::set<int> told;
  cluster.passes = [&](int from, int to, const control::Message& message) {
    const bool is_layout = std::holds_alternative<control::LayoutPush>(message.body);
    if (cut.contains({from, to}) || (is_layout && loses_layouts)) return false;
    if (message.cluster_id != 0 && !cluster.HasPromised(to)) told.insert(to);
    return true;
  };
  for (int step = 0; step < 12; ++step) {
    const int node = below(kNodes);
    if (cluster.up(node)) cluster.Crash(node);
    cluster.node(node).side = cluster.Chance(0.2) ? 1 : 0;
    cluster.Start(node);
    if (const std::pair link = {below(kNodes), below(kNodes)}; cut.erase(link) == 0) cut.insert(link);
    cluster.Run(Millis(below(4000)));
  }
  cut.clear();
  loses_layouts = false;
  cluster.Heal();
  cluster.Run(Seconds(12));
  for (const int node : told) {
    EXPECT_FALSE(cluster.HasPromised(node)) << "node " << node;
    EXPECT_NE(cluster[node].view(), nullptr) << "node " << node;
  }
  return told.size();
}

TEST(SeedWait, NoNodeFormsAClusterAfterItWasToldOfOne) {
  size_t told = 0;
  for (uint64_t seed = 1; seed <= 500 && !HasFailure(); ++seed) {
    SCOPED_TRACE(seed);
    told += StartInRandomOrder(seed);
  }
  EXPECT_GT(told, 1000U);
}

// Node 0 was the only seed of a cluster. A new node has its address and its settings.
struct ReinstalledSeed : MembershipCluster {
  explicit ReinstalledSeed(bool only_joins) : MembershipCluster(1) {
    for (int i = 0; i < 3; ++i) Start(Add(3, {"a0"}));
    Run(Seconds(4));
    Crash(0);
    Move(Add(1, {"a0"}), "a0");
    node(3).config.only_joins = only_joins;
    Start(3);
    Run(Seconds(6));
  }
};

TEST(SeedWait, AReinstalledSeedJoinsTheMembersThatGreetIt) {
  ReinstalledSeed cluster(/*only_joins=*/true);
  EXPECT_TRUE(cluster.Agreed());
  EXPECT_FALSE(cluster[3].IsWantedElsewhere(cluster.now()));
}

TEST(SeedWait, ASeedThatHasFormedItsOwnClusterKnowsThatItIsGreeted) {
  ReinstalledSeed cluster(/*only_joins=*/false);
  ASSERT_FALSE(cluster.Agreed());
  EXPECT_TRUE(cluster[3].IsWantedElsewhere(cluster.now()));
  EXPECT_FALSE(cluster[1].IsWantedElsewhere(cluster.now()));
  for (const int i : {1, 2}) cluster.Crash(i);
  cluster.Run(Seconds(61));
  EXPECT_FALSE(cluster[3].IsWantedElsewhere(cluster.now()));
}

}  // namespace
}  // namespace gyre
