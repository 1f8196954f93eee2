// When the cluster can spare a node whose store is damaged.
#include "server/core/layout/rebuild.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "ring/features.h"
#include "tests/server/core/layout/plans.h"

namespace gyre {
namespace {

using testing::HasSubstr;

// A, B and C, with a linearizable keyspace. D is no member.
struct Rebuilds : testing::Test {
  Rebuilds() {
    for (const NodeId node : {A, B, C, D}) said[node] = {.up = true, .version = FirstVersionAt(kOwnLevel)};
  }
  void ReplaceC() {
    before = *MakeView(layout);
    layout = *WithMembers(layout, {.replace = {{C, {.node = D}}}});
  }
  std::string ObstacleOf(NodeId node, bool consent = false) const { return Check(node, consent).why; }
  RebuildObstacle Check(NodeId node, bool consent = false) const {
    return ClusterObstacleToRebuild(node, {.view = *MakeView(layout), .other = before, .all_acked = true},
                                    said, /*hands_over=*/false, consent);
  }

  Layout layout =
      *WithKeyspace(FirstLayout({{A}, {B}, {C}}), {.name = "locks", .conflict = ConflictRule::kLinearizable});
  std::shared_ptr<const View> before;
  ClusterStatistics said;
};

TEST_F(Rebuilds, NeedAClusterToFillFrom) {
  EXPECT_EQ(ObstacleOf(A), "");
  EXPECT_THAT(ClusterObstacleToRebuild(A, {}, said).why, HasSubstr("no cluster"));
  said[C].up = false;
  EXPECT_THAT(ObstacleOf(A), HasSubstr("a member is down"));
}

TEST_F(Rebuilds, NeedConsentWithoutASecondReplica) {
  layout.keyspaces[0].n = 1;
  EXPECT_EQ(ObstacleOf(A),
            "keyspace 'default' has no second replica to fill from; see gyre cluster accept-damage "
            "0000000000000001");
  EXPECT_TRUE(Check(A).awaits_consent);
  EXPECT_EQ(ObstacleOf(A, /*consent=*/true), "");
}

TEST_F(Rebuilds, AskForConsentLastAndPassNoOtherObstacleWithIt) {
  layout.keyspaces[0].n = 1;
  said[C].up = false;
  for (const bool consent : {false, true}) EXPECT_THAT(ObstacleOf(A, consent), HasSubstr("a member is down"));
  EXPECT_FALSE(Check(A).awaits_consent);
}

TEST_F(Rebuilds, NeedConsentUntilTheSecondReplicaHasItsRows) {
  layout.keyspaces[0].n = 1;
  before = *MakeView(layout);
  layout = *WithMembers(layout, {.keyspace_n = {{"default", 3}}});
  said[B].awaited_rebuilds = {A};
  EXPECT_TRUE(Check(A).awaits_consent);
}

TEST_F(Rebuilds, WaitUntilMovedRowsAreHandedOverUnlessARecoveryWaitsForThem) {
  const Layouts layouts = {.view = *MakeView(layout)};
  EXPECT_THAT(ClusterObstacleToRebuild(A, layouts, said, /*hands_over=*/true).why,
              HasSubstr("hands over rows"));
  said[C].awaited_rebuilds = {A};
  EXPECT_EQ(ClusterObstacleToRebuild(A, layouts, said, /*hands_over=*/true).why, "");
}

TEST_F(Rebuilds, WaitForTheVoteOfAnotherMember) {
  said[A].abstains = said[D].abstains = true;
  EXPECT_EQ(ObstacleOf(A), "");
  said[C].abstains = true;
  EXPECT_EQ(ObstacleOf(A), "node 0000000000000003 has yet to get back its vote in linearizable keyspaces");
}

TEST_F(Rebuilds, WaitForARefillUnlessThatWaitsForThem) {
  said[C].filling = true;
  EXPECT_THAT(ObstacleOf(A), HasSubstr("refills"));
  said[C].awaited_rebuilds = {A};
  EXPECT_EQ(ObstacleOf(A), "");
  EXPECT_THAT(ObstacleOf(B), HasSubstr("refills"));
  said[B].filling = true;
  EXPECT_EQ(ObstacleOf(B), "");
}

TEST_F(Rebuilds, WaitUntilADeadVoterIsReplaced) {
  layout.given_up = {C};
  said[C].up = false;
  EXPECT_THAT(ObstacleOf(A), HasSubstr("keyspace 'locks' cannot spare this node"));
  ReplaceC();
  EXPECT_THAT(ObstacleOf(A), HasSubstr("a rebalance is under way"));
  before = nullptr;
  EXPECT_EQ(ObstacleOf(A), "");
}

TEST_F(Rebuilds, NeedOneOtherReplicaOfAnOrdinaryKeyspace) {
  layout.keyspaces.pop_back();
  layout.given_up = {C};
  EXPECT_EQ(ObstacleOf(A), "");
  layout.keyspaces[0].n = 2;
  EXPECT_THAT(ObstacleOf(A), HasSubstr("keyspace 'default' cannot spare this node"));
}

TEST_F(Rebuilds, GoBeforeARebalanceThatCannotEnd) {
  ReplaceC();
  said[D].awaited_rebuilds = {C};
  EXPECT_EQ(ObstacleOf(C), "");
  said[D] = {.up = true, .version = FirstVersionAt(kOwnLevel), .step = MoveStep::kAck};
  said[A].awaited_rebuilds = {A};
  EXPECT_THAT(ObstacleOf(A), HasSubstr("node 0000000000000004 still fetches"));
  said[D].step = MoveStep::kSync;
  EXPECT_EQ(ObstacleOf(A), "");
}

TEST_F(Rebuilds, TakeTurns) {
  said[A].rebuilds_next = said[B].rebuilds_next = true;
  EXPECT_EQ(ObstacleOf(A), "");
  EXPECT_EQ(ObstacleOf(B), "node 0000000000000001 rebuilds its store first");
}

TEST_F(Rebuilds, GiveNoticeAgainAfterAnObstacle) {
  const Layouts layouts = {.view = *MakeView(layout)};
  RebuildNotice notice;
  EXPECT_FALSE(notice.HasRunOut(Instant(Seconds(10)), true, layouts));
  EXPECT_FALSE(notice.HasRunOut(Instant(Seconds(13)), false, layouts));
  EXPECT_FALSE(notice.HasRunOut(Instant(Seconds(14)), true, layouts));
  EXPECT_FALSE(notice.HasRunOut(Instant(Seconds(16)), true, layouts));
  EXPECT_TRUE(notice.HasRunOut(Instant(Seconds(17)), true, layouts));
}

}  // namespace
}  // namespace gyre
