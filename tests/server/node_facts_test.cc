// What keeps a rolling restart or a rebuild from taking a second vote out of linearizable keyspaces.
#include "server/node_facts.h"

#include <gtest/gtest.h>

#include "ring/features.h"
#include "server/settings/config.h"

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

}  // namespace
}  // namespace gyre
