// A node that starts answers clients when somebody who knows has said that it still belongs to the cluster.
#include <gtest/gtest.h>
#include <string>

#include "tests/server/core/membership/moving_cluster.h"

namespace gyre {
namespace {

constexpr Duration kSoon = Millis(300);

TEST(Starting, AMemberThatServesSaysThatItStillBelongs) {
  Moving cluster(0);
  EXPECT_TRUE(cluster[2].layouts().confirmed) << "the cluster has formed in this life";
  cluster.Crash(2);
  cluster.Start(2);
  EXPECT_FALSE(cluster[2].layouts().confirmed);
  EXPECT_TRUE(cluster.RunUntil(kSoon, [&] { return cluster[2].layouts().confirmed; }));
}

// One of five is enough, if it has been running for long enough to know.
TEST(Starting, WhoHasJustStartedKnowsAsLittle) {
  Moving cluster(0, 5);
  for (int i = 0; i < 5; ++i) cluster.Crash(i);
  cluster.Run(Seconds(1));  // what they said last is no news any more
  cluster.Start(0);
  cluster.Start(1);
  cluster.Run(Seconds(4));
  EXPECT_FALSE(cluster[0].layouts().confirmed);
  EXPECT_FALSE(cluster[1].layouts().confirmed);
  cluster.Run(Seconds(2));
  EXPECT_TRUE(cluster[0].layouts().confirmed) << "a whole cluster must be able to start anew";
  EXPECT_EQ(cluster.LogLinesWith(0, "answers clients all the same"), 1);
  cluster.Start(2);
  EXPECT_TRUE(cluster.RunUntil(kSoon, [&] { return cluster[2].layouts().confirmed; }));
  EXPECT_EQ(cluster.LogLinesWith(2, "answers clients all the same"), 0);
}

TEST(Starting, AMajorityThatStartsTogetherNeedsNobodyElse) {
  Moving cluster(0, 5);
  for (int i = 0; i < 5; ++i) cluster.Crash(i);
  cluster.Run(Seconds(1));
  for (const int i : {1, 2, 4}) cluster.Start(i);
  EXPECT_TRUE(cluster.RunUntil(kSoon, [&] {
    return cluster[1].layouts().confirmed && cluster[2].layouts().confirmed && cluster[4].layouts().confirmed;
  }));
}

TEST(Starting, WhoIsAloneInItsClusterAsksNobody) {
  Moving cluster(0, 1);
  cluster.Crash(0);
  cluster.Start(0);
  EXPECT_TRUE(cluster[0].layouts().confirmed);
}

// Two that were replaced while they were away, and know only each other's word, are no majority.
TEST(Starting, WhoWasRemovedNeverAnswers) {
  Moving cluster(2, 5);
  for (const int i : {3, 4}) {
    cluster.Crash(i);
    ASSERT_TRUE(cluster.Apply(0, Moving::Replacing(i, i + 2)).ok());
    ASSERT_TRUE(cluster.RunUntil(Seconds(8), [&] { return cluster.Finished(); }));
  }
  for (const int i : {3, 4}) {
    cluster.Start(i);
    cluster.node(i).lane_up_to = MoveStep::kNone;
  }
  for (int i = 0; i < 100; ++i) {
    cluster.Run(Millis(100));
    ASSERT_FALSE(cluster[3].layouts().confirmed);
    ASSERT_FALSE(cluster[4].layouts().confirmed);
  }
}

// Its own word, from before it lost its store, does not count.
TEST(Starting, AStepCountsForTheStoreThatItWasMadeWith) {
  Moving cluster;
  cluster.Allow(MoveStep::kSync);
  cluster.node(1).lane_up_to = MoveStep::kAck;  // so that the others wait
  ASSERT_TRUE(cluster.Apply(0, Moving::Adding(3)).ok());
  cluster.Run(Seconds(2));
  ASSERT_TRUE(cluster.AllKnow({0, 2, 3}, MoveStep::kSync));

  cluster.LoseStore(3);
  SimNode& newcomer = cluster.node(3);
  newcomer.lane_up_to = MoveStep::kAck;
  cluster.Start(3);
  cluster.Run(Seconds(2));
  cluster.Allow(MoveStep::kDone);
  newcomer.lane_up_to = MoveStep::kAck;
  cluster.Run(Seconds(5));
  EXPECT_FALSE(cluster.AllKnow({3}, MoveStep::kSync));
  EXPECT_TRUE(cluster.AtAll([](const Membership& m) { return m.layouts().reads_other; }))
      << "it has not got its data again";

  newcomer.lane_up_to = MoveStep::kDone;
  EXPECT_TRUE(cluster.RunUntil(Seconds(5), [&] { return cluster.Finished(); }));
}

// Others may count on it that no majority is left for going back.
TEST(Starting, WhoReadsByTheNewLayoutAloneIsHeldToThatWithoutItsStore) {
  Moving cluster;
  cluster.node(3).lane_up_to = MoveStep::kAck;
  ASSERT_TRUE(cluster.Apply(0, Moving::Adding(3)).ok());
  cluster.Run(Seconds(2));
  cluster.node(0).lane_adopts = false;  // so that the movement does not end
  cluster.node(3).lane_up_to = MoveStep::kDone;
  cluster.Run(Seconds(2));
  ASSERT_TRUE(cluster.AllKnow({1, 2}, MoveStep::kSyncAck));

  cluster.LoseStore(1);
  cluster.node(1).lane_up_to = MoveStep::kNone;
  cluster.Start(1);
  cluster.Run(Seconds(5));
  EXPECT_TRUE(cluster.AllKnow({1, 2}, MoveStep::kSyncAck));
  EXPECT_TRUE(cluster.AtAll([](const Membership& m) { return m.layouts().moving(); }));

  cluster.node(0).lane_adopts = true;
  cluster.node(1).lane_up_to = MoveStep::kDone;
  EXPECT_TRUE(cluster.RunUntil(Seconds(5), [&] { return cluster.Finished(); }));
}

}  // namespace
}  // namespace gyre
