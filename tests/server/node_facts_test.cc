// What keeps a rolling restart or a rebuild from taking a second vote out of linearizable keyspaces.
#include "server/node_facts.h"

#include <gtest/gtest.h>

#include "server/core/layout/layout.h"
#include "server/settings/config.h"
#include "tests/server/core/turns.h"

namespace gyre {
namespace {

TEST(NodeFacts, ANodeWithoutItsVoteIsNotReady) {
  NodeNumbers lane = {.steps = {.epoch = 1}};
  lane.confirmed = true;
  lane.abstains = true;
  EXPECT_EQ(ReadinessOf(lane).message(),
            "this node has no vote in linearizable keyspaces until it has caught up");
  lane.abstains = false;
  EXPECT_TRUE(ReadinessOf(lane).ok());
}

TEST(OwnLevel, IsThatOfThisBuild) { EXPECT_EQ(LevelOf(kGyredVersion), kOwnLevel); }

TEST(PartitionLimits, StayThoseOfRelease02WhileAMemberRunsIt) {
  constexpr RowTotals kConfigured = {.rows = 10'000'000, .bytes = 1 << 20};
  ClusterState::Known known;
  known[kA].facts.version = "0.3.0";
  known[NodeId{99}].facts.version = "0.2.0";  // no member
  known[kB];                                  // not heard of yet
  EXPECT_EQ(PartitionLimits(kConfigured, *ThreeNodes(), known), kConfigured);
  known[kB].facts.version = "0.2.0";
  EXPECT_EQ(PartitionLimits(kConfigured, *ThreeNodes(), known), (RowTotals{100'000, 1 << 20}));
}

}  // namespace
}  // namespace gyre
