// Rebalances with regions, in orders that random runs seldom meet. Times are simulated.
#include "tests/cases/bulk.h"
#include "tests/cases/regions/two_regions.h"

namespace gyre::cases {
namespace {

TEST(RegionMovesTest, AWithheldCopyIsSentOnceItCounts) {
  TwoRegions regions;
  ScriptedCluster& cluster = regions.cluster;
  regions.one_way = Millis(600);
  cluster.Put(kE1, {.key = "bag"});
  cluster.Run(Seconds(2));
  CallResult put;
  cluster.AskLater(kE1, PutCall{.key = "cart"}, [&](const CallResult& result) { put = result; }, Seconds(5));
  cluster.Run(Duration(200));
  regions.Regroup(InRegions("default", 3, 3, /*local=*/false));
  cluster.Run(Seconds(6));
  ASSERT_TRUE(put.status.ok()) << put.status;
  EXPECT_EQ(std::get<WriteResult>(put.result).acks, 4);
}

TEST(RegionMovesTest, TheOnlyReplicaOfAGroupIsAwaitedByItsSuccessor) {
  TwoRegions regions({.first = InRegions("default", 3, 1, /*local=*/true), .members = {kE1, kE2, kE3, kW1}});
  ScriptedCluster& cluster = regions.cluster;
  regions.LoseCopies();
  cluster.Put(kW1, {.key = "cart", .value = "milk"});
  cluster.Kill(kW1);
  Layout next = cluster.view().layout;
  next.members = TwoRegions::MembersOf({kE1, kE2, kE3, kW2});
  cluster.BeginMove(next);
  cluster.Run(Seconds(45));
  ASSERT_TRUE(cluster.moving());
  cluster.Start(kW1);
  ASSERT_TRUE(cluster.RunUntil([&] { return !cluster.moving(); }));
  EXPECT_EQ(cluster.Values(kW2, "cart"), std::vector<std::string>{"milk"});
}

// The rounds of anti-entropy are ten seconds apart, so only the rebalance can have brought the rows.
TEST(RegionMovesTest, DifferencesThatAreTooLargeForAQuickComparisonAreRepairedToo) {
  TwoRegions regions;
  ScriptedCluster& cluster = regions.cluster;
  for (const size_t node : {kW2, kW3})
    SetRows(
        cluster, node, 1, [&](int) { return cluster.RowKeyOf("cart"); },
        YoungRecord(std::string(50'000, 'v'), 1));
  regions.Regroup(InRegions("default", 3, 0, /*local=*/true));
  ASSERT_TRUE(cluster.RunUntil([&] { return !cluster.moving(); }, Seconds(8)));
  for (const size_t node : {kE1, kE2, kE3}) EXPECT_EQ(cluster.RowsOnDisk(node), 1U);
}

TEST(RegionMovesTest, AnEmptyKeyspaceGetsTheWestWithinSeconds) {
  for (const ConflictRule rule : {ConflictRule::kSiblings, ConflictRule::kLinearizable}) {
    KeyspaceSpec carts = InRegions("default", 3, 0, /*local=*/false);
    carts.conflict = rule;
    TwoRegions regions({.first = carts});
    carts.regions.push_back({"west", 3});
    regions.Regroup(carts);
    EXPECT_TRUE(regions.cluster.RunUntil([&] { return !regions.cluster.moving(); }, Seconds(4)));
  }
}

}  // namespace
}  // namespace gyre::cases
