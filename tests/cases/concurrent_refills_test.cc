// Two older copies refill at once, and neither may keep the other from comparing with the full replica.
#include <gtest/gtest.h>
#include <set>

#include "storage/format/row_key.h"
#include "tests/cases/regions/two_regions.h"

namespace gyre::cases {
namespace {

// A's copy holds values that were deleted and collected before B's copy was made. B refuses them, and only
// the full replica C can tell A to drop them. B has the lowest id, so A's rounds list it before C.
class ConcurrentRefills : public testing::Test {
 protected:
  static constexpr size_t kNodeA = kE2;
  static constexpr size_t kNodeB = kE1;
  static constexpr size_t kNodeC = kW1;
  static constexpr int kKeys = 20;

  static ScriptedCluster InOneRegion() {
    const Layout layout =
        FirstLayout({{NodeId{kNodeB + 1}, ""}, {NodeId{kNodeA + 1}, ""}, {NodeId{kNodeC + 1}, ""}});
    return ScriptedCluster({.nodes = 4, .layout = layout});
  }
  // A and B are in the east, and C is in the west.
  static ScriptedCluster InTwoRegions() {
    const Layout layout = TwoRegions::LayoutOf(
        {.first = InRegions("default", 2, 1, /*local=*/true), .members = {kNodeB, kNodeA, kNodeC}});
    return ScriptedCluster({.nodes = 4, .layout = layout});
  }

  static void StartBothCopies(ScriptedCluster& cluster) {
    for (int i = 0; i < kKeys; ++i) cluster.Put(kNodeA, {.key = KeyOf(i), .value = "v", .w = kAll});
    const sim::SimNode::Copy older = cluster.node(kNodeA).CopyDisk();
    for (int i = 0; i < kKeys; ++i) cluster.Delete(kNodeA, {.key = KeyOf(i), .w = kAll});
    ASSERT_TRUE(cluster.RunUntilCollected());
    for (const size_t node : {kNodeA, kNodeB}) cluster.Kill(node);
    cluster.node(kNodeA).PutBack(older);
    for (const size_t node : {kNodeA, kNodeB}) {
      cluster.node(node).FillAnew();
      cluster.Start(node);
    }
    ASSERT_EQ(cluster.RowsOnDisk(kNodeA), size_t{kKeys});
  }

  static void ExpectRefillsEndWithoutDeletedValues(ScriptedCluster& cluster) {
    cluster.SetFilter(nullptr);
    cluster.Quiesce();
    for (const size_t node : {kNodeA, kNodeB, kNodeC}) EXPECT_EQ(cluster.RowsOnDisk(node), 0U) << node;
  }

  // With many ranges that differ, B's requests follow each other without a pause. Here the test sends them,
  // and B's own comparisons are lost so that it keeps refilling.
  static void ExpectProgressWhileBKeepsAsking(ScriptedCluster cluster) {
    static constexpr OpId kRequest = 77;
    ASSERT_NO_FATAL_FAILURE(StartBothCopies(cluster));
    size_t rows_offered = 0;
    cluster.SetFilter([&](size_t from, size_t, const Message& message) {
      const auto* const reply = std::get_if<peer::CompareRowsReply>(&message.body);
      if (reply != nullptr && message.op == kRequest) rows_offered += reply->rows.size();
      return from != kNodeB || !std::holds_alternative<peer::CompareSums>(message.body);
    });
    const uint32_t keyspace = cluster.view().Keyspace("default")->id;
    const peer::CompareRows all_rows = {.after = RowKeyFloor(keyspace, 0),
                                        .end = RowKeyCeiling(keyspace, kLastToken.value)};
    for (int request = 0; request < 100; ++request) {
      cluster.Run(Millis(100));
      cluster.node(kNodeA).Push(
          FromPeer{cluster.node(kNodeB).id(), cluster.core(kNodeB).mark(), {kRequest, all_rows}});
    }
    ASSERT_GT(rows_offered, 0U);
    ASSERT_TRUE(cluster.core(kNodeB).replica().refilling());
    EXPECT_EQ(cluster.RowsOnDisk(kNodeA), 0U);
    ExpectRefillsEndWithoutDeletedValues(cluster);
  }

  // Returns the number of rounds in which A compares rows with B before it first does so with C.
  static size_t RoundsSpentOnB(ScriptedCluster cluster) {
    StartBothCopies(cluster);
    std::set<uint64_t> rounds;
    bool asked_c = false;
    cluster.SetFilter([&](size_t from, size_t to, const Message& message) {
      if (from != kNodeA || !std::holds_alternative<peer::CompareRows>(message.body)) return true;
      asked_c = asked_c || to == kNodeC;
      if (!asked_c) rounds.insert(cluster.core(kNodeA).exchange().counters().rounds);
      return true;
    });
    EXPECT_TRUE(cluster.RunUntil([&] { return asked_c; }));
    EXPECT_TRUE(cluster.core(kNodeB).replica().refilling());
    ExpectRefillsEndWithoutDeletedValues(cluster);
    return rounds.size();
  }
};

TEST_F(ConcurrentRefills, DoNotStarveEachOtherInOneRegion) { ExpectProgressWhileBKeepsAsking(InOneRegion()); }

TEST_F(ConcurrentRefills, DoNotStarveEachOtherInTwoRegions) {
  ExpectProgressWhileBKeepsAsking(InTwoRegions());
}

TEST_F(ConcurrentRefills, CompareWithTheFullReplicaFirst) { EXPECT_EQ(RoundsSpentOnB(InOneRegion()), 0U); }

TEST_F(ConcurrentRefills, TurnToTheOtherRegionAfterOneRound) {
  EXPECT_EQ(RoundsSpentOnB(InTwoRegions()), 1U);
}

}  // namespace
}  // namespace gyre::cases
