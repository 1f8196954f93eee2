// Claimed stops among real Memberships, one situation at a time.
#include <gmock/gmock.h>

#include "server/core/layout/rebuild.h"
#include "server/core/membership/cluster_statistics.h"
#include "tests/server/core/membership/moving_cluster.h"

namespace gyre {
namespace {

using testing::HasSubstr;

struct Claiming : Moving {
  explicit Claiming(int members = 3, int strangers = 0) : Moving(strangers, members) {}

  static StopRequest By(std::string holder) { return {.holder = std::move(holder), .lasts = Seconds(10)}; }
  std::string Await(uint64_t ticket) {
    return RunUntil(Seconds(30), [&] { return AnswerTo(ticket) != nullptr; }) ? AnswerTo(ticket)->ToString()
                                                                              : "";
  }
  std::string Claim(int i, StopRequest request = By("ann")) {
    return Await(AskAboutStop(i, std::move(request)));
  }
  void Restart(int i) {
    Crash(i);
    Start(i);
    Run(Seconds(2));
  }
};

TEST(StopClaimTest, OfThreeAtOnceTheLowestGoesAndItsRestartEndsTheClaim) {
  Claiming cluster;
  const uint64_t third = cluster.AskAboutStop(2, Claiming::By("cy"));
  const uint64_t second = cluster.AskAboutStop(1, Claiming::By("bo"));
  EXPECT_EQ(cluster.Claim(0), "OK");
  EXPECT_NE(cluster.Await(second), "OK");
  EXPECT_NE(cluster.Await(third), "OK");
  cluster.Restart(0);
  EXPECT_EQ(cluster.Claim(1), "OK");
}

TEST(StopClaimTest, ItOutlastsTheRestartOfAllWhoAnsweredAndIsNotStored) {
  Claiming cluster;
  const auto disks = [&] { return std::vector{cluster.node(0).disk, cluster.node(1).disk}; };
  const auto before = disks();
  ASSERT_EQ(cluster.Claim(0), "OK");
  cluster.Run(Seconds(1));
  EXPECT_EQ(disks(), before);
  cluster.Restart(1);
  cluster.Restart(2);
  EXPECT_THAT(cluster.Claim(1), HasSubstr("node 0000000000000001 is about to stop, as ann has claimed"));
}

TEST(StopClaimTest, ItRunsOutButNotWhileTheNodeIsPaused) {
  Claiming cluster;
  ASSERT_EQ(cluster.Claim(0), "OK");
  cluster.Pause(0, cluster.now() + Seconds(60));
  cluster.Run(Seconds(68));
  EXPECT_THAT(cluster.Claim(1), HasSubstr("is about to stop"));
  cluster.Run(Seconds(2));
  EXPECT_EQ(cluster.Claim(1), "OK");
  EXPECT_EQ(cluster[0].stop_claim().expired(), 1u);
  EXPECT_EQ(cluster.LogLinesWith(0, "did not come in time"), 1);
}

TEST(StopClaimTest, AnswersFromBeforeAPauseOrToAnEarlierQuestionDoNotCount) {
  Claiming cluster;
  std::vector<control::Message> answers;
  cluster.on_send = [&](const control::Message& message) {
    if (std::holds_alternative<control::StopAnswer>(message.body)) answers.push_back(message);
  };
  const uint64_t ticket = cluster.AskAboutStop(0, Claiming::By("ann"));
  cluster.Pause(0, cluster.now() + Seconds(10));
  EXPECT_THAT(cluster.Await(ticket), HasSubstr("ABORTED: the node was paused"));
  cluster.on_send = nullptr;
  cluster.Run(Seconds(2));
  ASSERT_EQ(cluster.Claim(1), "OK");
  cluster.AskAboutStop(0, Claiming::By("ann"));
  ASSERT_EQ(answers.size(), 2u);
  MembershipOutbox out;
  for (const control::Message& late : answers) cluster[0].Step({cluster.now()}, late, out);
  EXPECT_EQ(cluster[0].stop_claim().holder(), "");
}

TEST(StopClaimTest, ItHasOneHolder) {
  Claiming cluster;
  ASSERT_EQ(cluster.Claim(0), "OK");
  EXPECT_EQ(cluster.Claim(0), "OK");
  EXPECT_THAT(cluster.Claim(0, Claiming::By("bo")), HasSubstr("ann has claimed the stop"));
  EXPECT_EQ(cluster.Claim(0, {.holder = "hook", .lasts = Seconds(1), .replaces = true}), "OK");
  EXPECT_EQ(cluster.Claim(0, {.holder = "ann", .releases = true}), "OK");
  cluster.Crash(1);
  EXPECT_THAT(cluster.Claim(0, Claiming::By("hook")), HasSubstr("does not answer"));
  EXPECT_EQ(cluster[0].stop_claim().holder(), "hook");
  EXPECT_EQ(cluster.Claim(0, {.releases = true}), "OK");
  EXPECT_EQ(cluster[0].stop_claim().holder(), "");
}

TEST(StopClaimTest, ItGoesByWhatMembersSayNowAndNotByGossip) {
  Claiming cluster;
  cluster[1].SetFacts({.filling = true});
  EXPECT_THAT(cluster.Claim(0), HasSubstr("fills its store"));
  cluster[1].SetFacts({.hints_for = {{IdOf(2), 7}}});
  EXPECT_THAT(cluster.Claim(0), HasSubstr("lacks 7 hints"));
  cluster[1].SetFacts({});
  cluster[1].SetPresence({.serves = false});
  EXPECT_THAT(cluster.Claim(0), HasSubstr("is not ready, or is stopping"));
  cluster[1].SetPresence({.unlinked = {IdOf(2)}});
  EXPECT_THAT(cluster.Claim(0), HasSubstr("has no link with node 0000000000000003"));
  EXPECT_EQ(cluster.Claim(2), "OK");
}

TEST(StopClaimTest, OneOrTwoNodesNeedAnException) {
  for (const int members : {1, 2}) {
    Claiming cluster(members);
    EXPECT_THAT(cluster.Claim(0), HasSubstr("FAILED_PRECONDITION: keyspace \"default\" needs"));
    EXPECT_EQ(cluster.Claim(0, {.holder = "ann", .lasts = Seconds(1), .except = {"default"}}), "OK");
  }
}

TEST(StopClaimTest, AStrangerMayStopAndALeaverOnlyAfterItsHandOver) {
  Claiming cluster(4, 1);
  EXPECT_EQ(cluster.Claim(4), "OK");
  cluster.node(3).lane_up_to = MoveStep::kSyncAck;
  ASSERT_TRUE(cluster.Apply(0, Moving::Removing(3)).ok());
  ASSERT_TRUE(cluster.RunUntil(Seconds(20), [&] { return cluster.Finished(); }));
  EXPECT_THAT(cluster.Claim(3), HasSubstr("still hands over"));
  cluster.Allow(MoveStep::kDone);
  cluster.Run(Seconds(2));
  EXPECT_EQ(cluster.Claim(3), "OK");
}

TEST(StopClaimTest, ANodeThatHasMissedALayoutGetsNoClaim) {
  Claiming cluster;
  cluster.passes = [](int, int to, const control::Message& message) {
    return to != 0 || !std::holds_alternative<control::LayoutPush>(message.body);
  };
  ASSERT_TRUE(cluster.Apply(1, LayoutChange::Create{{.name = "alone", .n = 1}}).ok());
  EXPECT_EQ(cluster.Claim(0), "ABORTED: the layout has just changed");
}

TEST(StopClaimTest, PlansAndRebuildsWaitForIt) {
  Claiming cluster(3, 1);
  ASSERT_EQ(cluster.Claim(0), "OK");
  cluster.Run(Millis(250));
  const ClusterStatistics statistics =
      StatisticsFrom(cluster[1].layouts(), cluster[1].known(), {}, [](NodeId) { return Sight{.up = true}; });
  EXPECT_THAT(MakePlan(*cluster[1].view(), Moving::Adding(3), statistics)->obstacles,
              testing::ElementsAre(HasSubstr("the stop of node 0000000000000001 is claimed")));
  EXPECT_EQ(ClusterObstacleToRebuild(IdOf(1), cluster[1].layouts(), statistics).why,
            "node 0000000000000001 is about to stop");
}

}  // namespace
}  // namespace gyre
