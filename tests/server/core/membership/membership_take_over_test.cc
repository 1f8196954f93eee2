// Take-overs after the loss of a majority, and members that start from an older copy of their disk.
#include <algorithm>
#include <gtest/gtest.h>
#include <variant>
#include <vector>

#include "tests/server/core/membership/losing_cluster.h"

namespace gyre {
namespace {

TEST(TakeOver, GoesOnWithTheRingUnderANewId) {
  Losing c;
  const Layout before = c.layout();
  c.Die({1, 2});
  ASSERT_FALSE(c.TakesKeyspace(0));
  ASSERT_TRUE(c.TakeOver(0, {0}).ok());
  EXPECT_NE(c.layout().cluster_id, before.cluster_id);
  EXPECT_EQ(c.layout().former_ids, std::vector<uint64_t>{before.cluster_id});
  EXPECT_EQ(c.layout().members, before.members);
  EXPECT_EQ(c.layout().voters, NodesOf({0}));
  EXPECT_EQ(c.layout().given_up, NodesOf({1, 2}));
  EXPECT_TRUE(c.TakesKeyspace(0));
  // The node that waited to be added has followed.
  ASSERT_TRUE(c.Settles());
  ASSERT_TRUE(c.Apply(0, Losing::Replacing(1, 3)).ok());
  ASSERT_TRUE(c.Settles());
  EXPECT_EQ(c.layout().voters, NodesOf({0, 3}));
}

TEST(TakeOver, GoesOnFromTheNewestLayoutOfTheKept) {
  Losing c(0, 5);
  c.node(0).side = 1;
  ASSERT_TRUE(c.TakesKeyspace(1));
  c.Die({2, 3, 4});
  c.node(0).side = 0;
  c.passes = [](int, int, const control::Message& message) {
    return Is<control::TakeOverProposal>(message) || Is<control::TakeOverPromise>(message);
  };
  ASSERT_TRUE(c.TakeOver(0, {0, 1}).ok());
  EXPECT_EQ(c.layout(0).keyspaces.size(), 2u);
  c.passes = nullptr;
  EXPECT_TRUE(c.Settles());
}

TEST(TakeOver, WaitsForEveryKeptNodeAndCanBeMadeAgainWithoutOne) {
  Losing c(0, 5);
  c.Die({1, 2, 3, 4});
  EXPECT_EQ(c.TakeOver(0, {0, 1}).code(), absl::StatusCode::kUnknown);
  c.Restart(0);
  EXPECT_TRUE(c[0].taking_over());
  EXPECT_EQ(c.layout().epoch, 1u);
  ASSERT_TRUE(c.TakeOver(0, {0}).ok());
  EXPECT_FALSE(c[0].taking_over());
}

TEST(TakeOver, EndsThoughTheNodeThatWasAskedLosesItsStore) {
  Losing c(0, 5);
  c.Die({2, 3, 4});
  c.passes = [](int, int, const control::Message& message) { return !Is<control::TakeOverPromise>(message); };
  c.Change(0, Seconds(10), LayoutChange::TakeOver{NodesOf({0, 1})});
  ASSERT_TRUE(c.RunUntil(Seconds(1), [&] { return c[1].taking_over(); }));
  c.LoseStore(0);
  c.Restart(0);
  c.passes = nullptr;
  ASSERT_TRUE(c.Settles());
  EXPECT_EQ(c.layout().voters, NodesOf({0, 1}));
}

TEST(TakeOver, ANodeThatHasPromisedHearsTheLostSideNoMore) {
  Losing c(0, 5);
  c.passes = [](int, int, const control::Message& message) { return !Is<control::TakeOverPromise>(message); };
  c.Change(0, Seconds(10), LayoutChange::TakeOver{NodesOf({0, 1})});
  ASSERT_TRUE(c.RunUntil(Seconds(1), [&] { return c[1].taking_over(); }));
  ASSERT_TRUE(c.TakesKeyspace(2));
  c.Run(Seconds(1));
  EXPECT_EQ(c.layout(1).epoch, 1u);
}

TEST(TakeOver, TheLostSideStopsUntilAnOperatorDecidesForIt) {
  Losing c(0);
  c.node(0).side = 1;
  c.Run(Seconds(4));
  ASSERT_TRUE(c.TakeOver(0, {0}).ok());
  EXPECT_FALSE(c[1].lost_side().must_stop());
  c.node(0).side = 0;
  c.Run(Seconds(2));
  EXPECT_FALSE(c[0].lost_side().must_stop());
  EXPECT_FALSE(c[1].layouts().confirmed);
  c.Crash(0);
  const auto serves_after_restart = [&](bool ignores) {
    c.node(1).config.ignores_take_over = ignores;
    c.Restart(1);
    c.Run(Seconds(7));
    return c[1].layouts().confirmed;
  };
  EXPECT_FALSE(serves_after_restart(false));
  EXPECT_TRUE(serves_after_restart(true));
  EXPECT_FALSE(serves_after_restart(false));
  ASSERT_TRUE(serves_after_restart(true));
  ASSERT_TRUE(c.GiveUp(1, {0}).ok());
  EXPECT_TRUE(serves_after_restart(false));
}

TEST(TakeOver, TheTwoLinesNeverMeet) {
  Losing c(0);
  c.node(0).side = 1;
  c.Run(Seconds(4));
  ASSERT_TRUE(c.TakeOver(0, {0}).ok());
  c.node(0).side = 0;
  for (int i = 0; i < 3; ++i) ASSERT_TRUE(c.TakesKeyspace(1));
  c.Run(Seconds(5));
  EXPECT_EQ(c.layout(0).epoch, 2u);
  EXPECT_EQ(c.layout(1).epoch, 4u);
  EXPECT_EQ(c.node(1).removed, "");
  EXPECT_EQ(c.LogLinesWith(1, "has taken this cluster over without this node"), 1);
  // Nor when the kept node has lost its store, and with it the layout that names the others.
  const uint64_t id = c.layout(0).cluster_id;
  c.LoseStore(0);
  c.node(0).config.cluster_id = id;
  c.Restart(0);
  c.Run(Seconds(5));
  EXPECT_EQ(c[0].view(), nullptr);
}

TEST(TakeOver, CarriesAMoveOn) {
  Losing c;
  c.node(3).lane_up_to = MoveStep::kAck;
  ASSERT_TRUE(c.Apply(0, Losing::Adding(3)).ok());
  c.Run(Seconds(1));
  c.Die({1, 2});
  ASSERT_TRUE(c.TakeOver(3, {0, 3}).ok());
  c.Run(Seconds(5));
  EXPECT_TRUE(c[0].layouts().reads_other);
  c.Allow(MoveStep::kDone);
  ASSERT_TRUE(c.Settles());
  EXPECT_EQ(c.layout().voters, NodesOf({0, 3}));
}

TEST(OlderCopy, ANodeThatIsToldToReadWhatItNeverFetchedRefills) {
  Losing c;
  c.node(3).lane_up_to = MoveStep::kAck;
  ASSERT_TRUE(c.Apply(0, Losing::Adding(3)).ok());
  c.Run(Seconds(1));
  const auto copy = c.node(3).disk;
  c.Allow(MoveStep::kDone);
  ASSERT_TRUE(c.Settles());
  c.Crash(3);
  c.node(3).disk = copy;
  c.node(3).view = nullptr;
  c.node(3).lane_up_to = MoveStep::kAck;
  c.Restart(3);
  ASSERT_TRUE(c.RunUntil(Seconds(2), [&] { return !c.node(3).older_copy.empty(); }));
  EXPECT_EQ(c.node(3).disk.at("cluster/layout"),
            copy.at("cluster/layout"));  // so the next start notices, too
}

TEST(OlderCopy, HasItsStepsCountedThoughItsStoreHasALowerNumber) {
  Losing c;
  c.node(2).config.store = 5;
  c.Restart(2);
  ASSERT_TRUE(c.Settles());
  c.node(2).lane_up_to = MoveStep::kNone;
  ASSERT_TRUE(c.Apply(0, Losing::Adding(3)).ok());
  c.Run(Seconds(1));
  c.node(2).config.store = 1;
  c.Restart(2);
  c.Allow(MoveStep::kDone);
  EXPECT_TRUE(c.Settles());
}

TEST(OlderCopy, LetsGoOfAPromiseThatALaterTakeOverHasReplaced) {
  Losing c(1, 5);
  c.Die({1, 2, 3, 4});
  ASSERT_EQ(c.TakeOver(0, {0, 1}).code(), absl::StatusCode::kUnknown);
  const auto copy = c.node(0).disk;
  ASSERT_TRUE(c.TakeOver(0, {0}).ok());
  const uint64_t cluster_id = c.layout().cluster_id;
  ASSERT_TRUE(c.RunUntil(Seconds(10), [&] { return c.layout(5).cluster_id == cluster_id; }));
  c.Crash(0);
  c.node(0).disk = copy;
  c.node(0).view = nullptr;
  c.node(0).config.seeds = {c.node(5).config.self.peer_address};
  c.Restart(0);
  ASSERT_TRUE(c[0].taking_over());
  ASSERT_TRUE(c.RunUntil(Seconds(10), [&] { return !c[0].taking_over(); }));
  c.Restart(0);
  EXPECT_FALSE(c[0].taking_over());
  EXPECT_EQ(c.layout(0).cluster_id, cluster_id);
}

TEST(OlderCopy, IsNotSuspectedOfAMemberThatHadSyncAckedBeforeAnAbort) {
  Losing c;
  c.node(3).lane_up_to = MoveStep::kAck;
  ASSERT_TRUE(c.Apply(0, Losing::Adding(3)).ok());
  c.Run(Seconds(1));
  c.passes = [](int from, int to, const control::Message&) {
    return (from == 0 || from == 3) == (to == 0 || to == 3);
  };
  c.Allow(MoveStep::kDone);
  ASSERT_TRUE(c.RunUntil(Seconds(1), [&] { return !c[0].layouts().reads_other; }));
  ASSERT_TRUE(c.Apply(1, LayoutChange::Abort{}).ok());
  c.passes = nullptr;
  EXPECT_TRUE(c.Settles());
  EXPECT_EQ(c.node(0).older_copy, "");
}

TEST(OlderCopy, GivesNoVoteBeforeTheLaneHasCheckedAndAnswersWhoWaits) {
  Losing c(0);
  c.Die({2});
  c.node(1).config.restarted = true;
  c.node(1).lane_adopts = false;
  c.Restart(1);
  EXPECT_FALSE(c.TakesKeyspace(0));
  const uint64_t ticket = c.Create(1, Seconds(4));
  c.node(1).lane = {.epoch = 1, .older_copy = true};
  c.Run(Seconds(1));
  ASSERT_NE(c.AnswerTo(ticket), nullptr);
  EXPECT_EQ(c.AnswerTo(ticket)->code(), absl::StatusCode::kUnknown);
}

// A copy of node 0's disk runs with that node's settings. It reaches all nodes, and none reaches it.
struct Drill : Losing {
  explicit Drill(bool firewalled) {
    passes = [this](int, int to, const control::Message&) { return to != copy; };
    node(copy).config = node(0).config;
    node(copy).disk = node(0).disk;
    node(copy).side = firewalled ? 1 : 0;
    Restart(copy);
    Run(Seconds(6));
  }
  const int copy = Add(3, {});
};

TEST(RecoveryDrill, TheCopySendsItsLayoutsToNobody) {
  for (const bool firewalled : {false, true}) {
    SCOPED_TRACE(firewalled);
    Drill c(firewalled);
    const uint64_t production = c.layout(1).cluster_id;
    int pushes = 0;
    c.on_send = [&](const control::Message& message) {
      pushes += Is<control::LayoutPush>(message) && message.cluster_id != production ? 1 : 0;
    };
    ASSERT_TRUE(c.TakeOver(c.copy, {0}).ok());
    c.node(c.copy).side = 0;
    for (int i = 0; i < 10; ++i) {
      ASSERT_TRUE(c.TakesKeyspace(c.copy));
      c.Run(Seconds(1));
    }
    EXPECT_EQ(pushes, 0);
    for (const int i : {0, 1, 2, 3}) {  // The last of them waits to be added.
      c.Restart(i);
      c.Run(Seconds(2));
      EXPECT_FALSE(c.node(i).disk.contains(MembershipKey("superseded"))) << i;
      EXPECT_EQ(c.layout(i).cluster_id, production) << i;
      EXPECT_TRUE(c[i].layouts().confirmed) << i;
      EXPECT_FALSE(c[i].IsWantedElsewhere(c.now())) << i;
    }
  }
}

// A copy that runs 0.6 sends its layout unasked.
TEST(RecoveryDrill, ALayoutIsNoProofWhileTheKeptNodeIsStillAMember) {
  Drill c(/*firewalled=*/true);
  ASSERT_TRUE(c.TakeOver(c.copy, {0}).ok());
  const auto stops = [&] {
    MembershipOutbox out;
    const Layout& layout = c.layout(c.copy);
    c[1].Step({c.now(), 1}, {layout.cluster_id, IdOf(0), "a0", control::LayoutPush{.layout = layout}}, out);
    return c[1].lost_side().must_stop();
  };
  EXPECT_FALSE(stops());
  c.Die({0});
  EXPECT_TRUE(stops());
}

}  // namespace
}  // namespace gyre
