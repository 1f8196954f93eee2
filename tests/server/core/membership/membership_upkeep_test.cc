// Who comes, who has left, who lost its store, and where they all live.
#include <gtest/gtest.h>
#include <string>
#include <variant>

#include "tests/server/core/membership/moving_cluster.h"

namespace gyre {
namespace {

using Code = absl::StatusCode;

// A member that was cut off for all of it learns that the layout has retired, from whoever it meets.
TEST(Leaving, Case45_WhoWasRemovedWhileItWasAwayLearnsOfIt) {
  Moving cluster;
  cluster.node(2).side = 1;
  ASSERT_TRUE(cluster.Apply(0, Moving::Replacing(2, 3)).ok());
  cluster.Run(Seconds(10));
  EXPECT_FALSE(cluster[0].layouts().moving());
  EXPECT_EQ(cluster.layout(2).epoch, 1u);
  EXPECT_EQ(cluster.node(2).removed, "");
  cluster.node(2).side = 0;
  cluster.Run(Seconds(2));
  EXPECT_FALSE(cluster[2].layouts().moving());
  EXPECT_NE(cluster.node(2).removed.find("was removed from the cluster"), std::string::npos);
}

TEST(Leaving, Case48_WhoLeftInOrderStaysUntilItIsStoppedAndDoesNotStartAgain) {
  Moving cluster(0, 4);
  ASSERT_TRUE(cluster.Apply(0, Moving::Removing(3)).ok());
  ASSERT_TRUE(cluster.RunUntil(Seconds(8), [&] { return cluster.Finished(); }));
  cluster.Run(Seconds(1));
  EXPECT_EQ(cluster.node(3).removed, "");
  EXPECT_EQ(cluster.LogLinesWith(3, "it may be stopped"), 1);
  EXPECT_TRUE(cluster[0].known().contains(NodeId{4})) << "it may have something left to hand over";
  cluster.Crash(3);
  cluster.Run(Seconds(61));
  for (int i = 0; i < 3; ++i) EXPECT_FALSE(cluster[i].known().contains(NodeId{4})) << i;
  cluster.Start(3);
  EXPECT_NE(cluster[3].removed(), "") << "its process ends before it serves";
  const absl::Status again = cluster.Apply(0, Moving::Adding(3));
  EXPECT_EQ(again.code(), Code::kInvalidArgument);
}

// All others had what it had: no data moves, and it leaves at once.
TEST(Leaving, WhoHadNothingToGiveLeavesInOrder) {
  Moving cluster(0);
  cluster.node(2).lane_up_to = MoveStep::kSyncAck;
  ASSERT_TRUE(cluster.Apply(0, Moving::Removing(2)).ok());
  cluster.Run(Seconds(1));
  EXPECT_FALSE(cluster.layout().moves());
  EXPECT_EQ(cluster[0].layouts().leaving, std::vector{IdOf(2)});
  EXPECT_EQ(cluster[2].removed(), "") << "it may have writes that only it acknowledged";
  cluster.node(2).lane_up_to = MoveStep::kDone;
  cluster.Run(Seconds(1));
  EXPECT_EQ(cluster.node(2).removed, "") << "it serves until it is stopped";
  EXPECT_EQ(cluster.LogLinesWith(2, "it may be stopped"), 1);
  EXPECT_NE(cluster[2].removed(), "") << "but it does not start again";
}

// What it took alone others lack: it does not end before they have it, also when it is started once more.
TEST(Leaving, WhoWasRemovedWhileItWasAwayHandsOverFirst) {
  Moving cluster;
  cluster.Crash(2);
  ASSERT_TRUE(cluster.Apply(0, Moving::Replacing(2, 3)).ok());
  ASSERT_TRUE(cluster.RunUntil(Seconds(8), [&] { return cluster.Finished(); }));
  const auto waits = [&](int i) { return cluster[i].layouts().leaving == std::vector{IdOf(2)}; };
  for (const int i : {0, 1, 3}) EXPECT_TRUE(waits(i)) << i;
  for (int life = 0; life < 2; ++life) {
    cluster.node(2).lane_up_to = MoveStep::kSyncAck;
    cluster.Start(2);
    cluster.Run(Seconds(20));
    EXPECT_EQ(cluster.node(2).removed, "");
    EXPECT_FALSE(cluster[2].layouts().confirmed) << "it answers no clients";
    EXPECT_EQ(cluster.LogLinesWith(2, "Its data directory is needed until then"), life + 1);
    for (const int i : {0, 1, 3}) EXPECT_TRUE(waits(i)) << i;
    if (life == 0) cluster.Crash(2);
  }
  cluster.node(2).lane_up_to = MoveStep::kDone;
  cluster.Run(Seconds(1));
  EXPECT_NE(cluster.node(2).removed.find("has handed over what only it had"), std::string::npos);
  for (const int i : {0, 1, 3}) EXPECT_TRUE(cluster[i].layouts().leaving.empty()) << i;
}

TEST(Leaving, NobodyWaitsForEverForWhoDoesNotComeBack) {
  Moving cluster;
  cluster.Crash(2);
  ASSERT_TRUE(cluster.Apply(0, Moving::Replacing(2, 3)).ok());
  cluster.Run(Seconds(3500));
  cluster.Crash(1);
  cluster.Start(1);
  cluster.Run(Seconds(200));
  EXPECT_TRUE(cluster[0].layouts().leaving.empty());
  EXPECT_FALSE(cluster[1].layouts().leaving.empty())
      << "it does not know for how long the others have waited";
  cluster.Run(Seconds(3500));
  EXPECT_TRUE(cluster[1].layouts().leaving.empty());
}

// By force: what only it had is given up.
TEST(Leaving, WhoIsGivenUpIsNotWaitedFor) {
  Moving cluster;
  cluster.Crash(2);
  MemberChanges changes = Moving::Replacing(2, 3);
  changes.lost = {IdOf(2)};
  ASSERT_TRUE(cluster.Apply(0, changes).ok());
  ASSERT_TRUE(cluster.RunUntil(Seconds(8), [&] { return cluster.Finished(); }));
  for (const int i : {0, 1, 3}) EXPECT_TRUE(cluster[i].layouts().leaving.empty()) << i;
}

// Who was away when it said so hears it from the others.
TEST(Leaving, ThatAllIsHandedOverIsPassedOn) {
  Moving cluster(0, 5);
  ASSERT_TRUE(cluster.Apply(0, Moving::Removing(4)).ok());
  cluster.node(4).lane_up_to = MoveStep::kSyncAck;
  ASSERT_TRUE(cluster.RunUntil(Seconds(8), [&] { return cluster.Finished(); }));
  cluster.node(3).side = 1;
  cluster.node(4).lane_up_to = MoveStep::kDone;
  cluster.Run(Seconds(3));
  cluster.Crash(4);
  EXPECT_TRUE(cluster[0].layouts().leaving.empty());
  EXPECT_FALSE(cluster[3].layouts().leaving.empty());
  cluster.Run(Seconds(120));
  cluster.node(3).side = 0;
  cluster.Run(Seconds(3));
  EXPECT_TRUE(cluster[3].layouts().leaving.empty());
}

TEST(Joining, NodesJoinByThemselvesOneAfterTheOther) {
  MembershipCluster cluster(1);
  for (int i = 0; i < 5; ++i) cluster.Add(3, {"a0"});
  for (int i = 0; i < 5; ++i) cluster.node(i).config.auto_join = true;
  for (int i = 0; i < 3; ++i) cluster.Start(i);
  cluster.Run(Seconds(4));
  cluster.Start(3);
  cluster.Start(4);
  ASSERT_TRUE(cluster.RunUntil(Seconds(20), [&] {
    return cluster.Agreed() && cluster[0].view()->layout.voters.size() == 5 && !cluster[4].layouts().moving();
  }));
  EXPECT_EQ(cluster[0].view()->layout.epoch, 5u) << "each moved and was finished";
  cluster.Run(Seconds(20));
  EXPECT_EQ(cluster[0].view()->layout.epoch, 5u);
}

TEST(Joining, SkipsANodeThatIsTooOld) {
  MembershipCluster cluster(1);
  for (int i = 0; i < 5; ++i) cluster.Add(3, {"a0"});
  for (int i = 0; i < 3; ++i) cluster.Start(i);
  cluster.Run(Seconds(4));
  cluster.Start(3);
  cluster[3].SetFacts({.version = "0.4.0"});
  cluster.Start(4);
  cluster.Run(Seconds(2));  // until its version is known
  cluster.Crash(0);
  cluster.node(0).config.auto_join = true;
  cluster.Start(0);
  cluster.Run(Seconds(20));
  EXPECT_EQ(MembersOf(cluster[0].view()->layout), (std::vector{IdOf(0), IdOf(1), IdOf(2), IdOf(4)}));
}

// Each has its vote back before the next one loses its store.
TEST(LostStores, OneAfterTheOtherCostNoMajority) {
  Moving cluster(0);
  for (const int lost : {2, 1}) {
    cluster.LoseStore(lost);
    cluster.Start(lost);
    const uint64_t epoch = cluster.layout().epoch;
    EXPECT_TRUE(cluster.RunUntil(Seconds(10),
                                 [&] { return cluster.Agreed() && cluster.layout().epoch == epoch + 1; }));
    cluster.Run(Seconds(10));
    EXPECT_EQ(cluster.layout().epoch, epoch + 1) << "once";
  }
  cluster.Crash(0);
  EXPECT_TRUE(cluster.Apply(1, LayoutChange::Create{{.name = "carts", .r = {}, .w = {}}}).ok());
}

TEST(LostStores, AllOfThemFormTheClusterAnew) {
  Moving cluster(0);
  for (int i = 0; i < 3; ++i) cluster.LoseStore(i);
  cluster.Run(Seconds(1));
  cluster.StartAll();
  cluster.Run(Seconds(4));
  EXPECT_TRUE(cluster.Apply(1, LayoutChange::Create{{.name = "carts", .r = {}, .w = {}}}).ok());
}

// A lane heard of it by data; gossip would take its time.
TEST(WantedLayouts, AreFetchedFromWhoIsNamed) {
  Moving cluster;
  cluster.node(2).side = 1;
  cluster.Allow(MoveStep::kNone);
  ASSERT_TRUE(cluster.Apply(0, Moving::Adding(3)).ok());
  cluster.Run(Millis(100));
  cluster.node(2).side = 0;
  ASSERT_EQ(cluster.layout(2).epoch, 1u);
  MembershipOutbox out;
  cluster[2].WantLayout({cluster.now(), 0}, NodeId{2}, out);
  ASSERT_EQ(out.sends.size(), 2u);
  EXPECT_EQ(out.sends[0].to_address, "a1");
  EXPECT_TRUE(std::holds_alternative<control::LayoutWanted>(out.sends[1].message.body));
  MembershipOutbox answer;
  cluster[1].Step({cluster.now(), 0}, out.sends[1].message, answer);
  const auto& push = std::get<control::LayoutPush>(answer.sends.at(0).message.body);
  EXPECT_EQ(push.layout.epoch, 2u);
  EXPECT_EQ(push.other->epoch, 1u);
  MembershipOutbox none;
  cluster[2].WantLayout({cluster.now(), 0}, NodeId{2}, none);
  EXPECT_TRUE(none.sends.empty()) << "it is asked already";
}

// Where a node can be reached has nothing to do with who it is.
TEST(Addresses, Case59_AllFindEachOtherAtNewAddressesByOneSeed) {
  Moving cluster(0, 12);
  for (int i = 0; i < 12; ++i) cluster.Crash(i);
  for (int i = 0; i < 12; ++i) {
    // The seed has the old address of another, and everybody has an address that some other had.
    cluster.Move(i, "a" + std::to_string((i + 5) % 12));
    cluster.node(i).config.seeds = {"a5"};
  }
  cluster.StartAll();
  cluster.Run(Seconds(8));
  for (int i = 0; i < 12; ++i) {
    for (int j = 0; j < 12; ++j) {
      EXPECT_EQ(cluster[i].known().at(IdOf(j)).peer_address, "a" + std::to_string((j + 5) % 12)) << i << j;
    }
    EXPECT_TRUE(cluster[i].detector().suspects().empty());
  }
}

}  // namespace
}  // namespace gyre
