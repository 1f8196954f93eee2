// The warnings about data that does not fit on its receivers.
#include "server/core/layout/plan_space.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "tests/server/core/layout/plans.h"

namespace gyre {
namespace {

using testing::ElementsAre;
using testing::HasSubstr;
using testing::IsEmpty;

constexpr uint64_t kMiB = 1 << 20;

Plan::Move MoveTo(NodeId node, uint64_t mib) {
  Plan::Move move;
  move.to = node;
  move.rows.bytes = mib * kMiB;
  return move;
}

NodeStatistics WithFree(uint64_t mib) {
  NodeStatistics statistics;
  statistics.free_bytes = mib * kMiB;
  statistics.reserve_bytes = 500 * kMiB;
  return statistics;
}

TEST(PlanSpace, AReceiverNeedsRoomForAllItsMovesAndItsReserve) {
  const std::vector<Plan::Move> moves = {MoveTo(A, 60), MoveTo(B, 60), MoveTo(A, 40)};
  EXPECT_THAT(WarningsAboutSpace(moves, {{A, WithFree(600)}, {B, WithFree(560)}}), IsEmpty());
  EXPECT_THAT(WarningsAboutSpace(moves, {{A, WithFree(599)}, {B, WithFree(560)}, {C, WithFree(0)}}),
              ElementsAre(HasSubstr(ToString(A) +
                                    " lacks disk space: it would receive about 100 MiB and needs a reserve "
                                    "of 500 MiB, but has 599 MiB free")));
}

TEST(PlanSpace, TheReserveGrowsWithTheStore) {
  EXPECT_EQ(WarningsAboutSpace({MoveTo(A, 8000)}, {{A, WithFree(9000)}}).size(), 1u);
}

TEST(PlanSpace, RowsShrinkAsTheyDoInTheWholeCluster) {
  NodeStatistics sender;
  sender.store_bytes = 100 * kMiB;
  sender.rows[{}].bytes = 1000 * kMiB;
  EXPECT_THAT(WarningsAboutSpace({MoveTo(A, 1000)}, {{A, WithFree(601)}, {B, sender}}), IsEmpty());
  EXPECT_EQ(WarningsAboutSpace({MoveTo(A, 1000)}, {{A, WithFree(599)}, {B, sender}}).size(), 1u);
}

TEST(PlanSpace, ANodeOfTheLastReleaseIsLeftOut) {
  EXPECT_THAT(WarningsAboutSpace({MoveTo(A, 1000), MoveTo(B, 1000)}, {{A, NodeStatistics{}}}), IsEmpty());
}

TEST(PlanSpace, ALargeClusterGetsAFewWarnings) {
  std::vector<Plan::Move> moves;
  ClusterStatistics statistics;
  for (uint64_t id = 1; id <= 300; ++id) {
    moves.push_back(MoveTo(NodeId{id}, 1));
    statistics[NodeId{id}] = WithFree(0);
  }
  const std::vector<std::string> warnings = WarningsAboutSpace(moves, statistics);
  ASSERT_EQ(warnings.size(), 9u);
  EXPECT_EQ(warnings.back(), "further nodes lack disk space, too");
}

}  // namespace
}  // namespace gyre
