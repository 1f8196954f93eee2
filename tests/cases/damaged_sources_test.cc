// Refills, rebalances and votes whose sources cannot read some rows: they end, or say whose rebuild they
// need.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "server/core/layout/plan.h"
#include "tests/cases/registers.h"

namespace gyre::cases {
namespace {

struct DamagedSources : testing::Test, Registers {
  static constexpr int kRestingKeys = 20;
  DamagedSources() {
    for (int i = 0; i < kRestingKeys; ++i) cluster.Put(a, {.key = KeyOf(i), .value = "v"});
    Put(a, "x");
    cluster.Quiesce();
  }
  // The node recounts its sums, so the row's leaf stays in doubt.
  void Rot(size_t node, const std::string& row) {
    cluster.Kill(node);
    cluster.node(node).engine().Corrupt(Table::kRows, row);
    cluster.node(node).engine().LoseLog();
    cluster.Start(node);
    cluster.Run(Seconds(1));
  }
  void Rot(size_t node, int key) { Rot(node, cluster.RowKeyOf(KeyOf(key))); }
  bool ReplacesC() {
    cluster.Kill(c);
    cluster.GiveUp(c);
    cluster.Run(Seconds(1));
    cluster.BeginMove(*WithMembers(cluster.view().layout, {.replace = {{Id(c), {.node = Id(spare)}}}}));
    return cluster.RunUntil([&] { return !cluster.moving(); }, Seconds(30));
  }
  NodeId Id(size_t node) { return cluster.node(node).id(); }
};

TEST_F(DamagedSources, ARefillTakesEachLeafFromAReplicaThatCanReadIt) {
  Rot(a, 1);
  Rot(b, 2);
  LoseStore(c);
  EXPECT_FALSE(cluster.RunUntil([&] { return !cluster.core(c).awaited_rebuilds().empty(); }, Seconds(15)));
  EXPECT_TRUE(GetsVote(c));
  EXPECT_EQ(cluster.RowsOnDisk(c), size_t{kRestingKeys + 1});
}

TEST_F(DamagedSources, ARefillAsksForRebuildsWhereNobodyCanReadALeaf) {
  Rot(a, 1);
  Rot(b, 1);
  LoseStore(c);
  cluster.Run(Seconds(20));
  EXPECT_TRUE(cluster.core(c).replica().refilling());
  EXPECT_THAT(cluster.core(c).awaited_rebuilds(), testing::UnorderedElementsAre(Id(a), Id(b)));
}

TEST_F(DamagedSources, AReplicaThatFillsDoesNotMakeUpForALeaf) {
  Rot(a, 1);
  LoseStore(b);
  LoseStore(c);
  cluster.Run(Seconds(30));
  EXPECT_TRUE(cluster.core(c).replica().refilling());
  EXPECT_THAT(cluster.core(c).awaited_rebuilds(), testing::ElementsAre(Id(a)));
}

// B has the row that A cannot read, and C refuses it for as long as A holds a cut.
TEST_F(DamagedSources, TwoRefillsThatDifferInTheLeafAskForTheRebuild) {
  const Timestamp written = cluster.OnDisk(b, KeyOf(1)).seen.Max();
  ASSERT_TRUE(cluster.RunUntil([&] { return cluster.CutOfAll(a) > written; }));
  cluster.Run(Seconds(1));
  Rot(a, 1);
  cluster.Kill(b);
  cluster.node(b).FillAnew();
  LoseStore(c);
  cluster.Start(b);
  cluster.Run(Seconds(30));
  ASSERT_TRUE(cluster.OnDisk(c, KeyOf(1)).empty());
  EXPECT_THAT(cluster.core(c).awaited_rebuilds(), testing::ElementsAre(Id(a)));
}

TEST_F(DamagedSources, AReplacementTakesEachLeafFromAReplicaThatCanReadIt) {
  Rot(a, 1);
  Rot(b, 2);
  EXPECT_TRUE(ReplacesC());
  EXPECT_EQ(cluster.RowsOnDisk(spare), size_t{kRestingKeys + 1});
}

TEST_F(DamagedSources, AReplacementAsksForRebuildsWhereNobodyCanReadALeaf) {
  Rot(a, 1);
  Rot(b, 1);
  EXPECT_FALSE(ReplacesC());
  EXPECT_THAT(cluster.core(spare).awaited_rebuilds(), testing::UnorderedElementsAre(Id(a), Id(b)));
}

// Only A and the lost store may have had the last value.
TEST_F(DamagedSources, AnUnreadableRegisterNeedsAnAcceptedLoss) {
  Rot(a, row_key);
  LoseStore(c);
  EXPECT_FALSE(GetsVote(c));
  EXPECT_TRUE(cluster.core(c).voter_recovery().closed());
  cluster.node(c).Push(AcceptLoss{});
  EXPECT_TRUE(GetsVote(c));
  EXPECT_EQ(cluster.RowsOnDisk(c), size_t{kRestingKeys + 1});
}

}  // namespace
}  // namespace gyre::cases
