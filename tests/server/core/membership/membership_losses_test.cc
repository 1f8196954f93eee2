// Nodes and stores that never return: giving up, and votes that come back.
#include <algorithm>
#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <variant>
#include <vector>

#include "ring/features.h"
#include "tests/server/core/membership/losing_cluster.h"

namespace gyre {
namespace {

TEST(AwayDuringAMove, AMemberThatHasSyncedIsNotWaitedFor) {
  Losing c;
  c.node(3).lane_up_to = MoveStep::kAck;
  ASSERT_TRUE(c.Apply(0, Losing::Adding(3)).ok());
  ASSERT_TRUE(c.RunUntil(Seconds(2), [&] { return c.AllKnow({0, 1, 2}, MoveStep::kSync); }));
  c.Die({2});
  c.Allow(MoveStep::kDone);
  EXPECT_TRUE(c.Settles());
  EXPECT_EQ(c.layout().given_up, NodeIds());
  c.Restart(2);
  EXPECT_TRUE(c.Settles());
  EXPECT_EQ(c.node(2).older_copy, "");
}

TEST(AwayDuringAMove, AMemberThatGainsRowsIsWaitedForUntilItIsGivenUp) {
  Losing c;
  c.node(3).lane_up_to = MoveStep::kAck;
  ASSERT_TRUE(c.Apply(0, Losing::Adding(3)).ok());
  c.Run(Seconds(1));
  c.Die({3});
  c.Run(Seconds(20));
  ASSERT_TRUE(c[0].layouts().reads_other);
  EXPECT_EQ(c[0].awaited(), NodesOf({3}));
  ASSERT_TRUE(c.GiveUp(0, {3}).ok());
  EXPECT_TRUE(c.Settles());
  EXPECT_EQ(MembersOf(c.layout()), NodesOf({0, 1, 2, 3}));
  EXPECT_EQ(c.layout().voters, NodesOf({0, 1, 2}));
}

// Until node 3 has the layout, it would deliver its hints to node 4 if that node came back.
TEST(GiveUp, IsAnsweredOnlyWhenADistantMemberKnowsOfIt) {
  Losing c(0, 5);
  c.Die({4});
  c.passes = [](int, int to, const control::Message&) { return to != 3; };
  const LayoutChange::GiveUp give_up = {NodesOf({4})};
  c.until_known = MustWaitUntilKnown(give_up);
  const uint64_t ticket = c.Change(0, Seconds(10), give_up);
  c.Run(Millis(500));
  ASSERT_EQ(c.layout(0).given_up, NodesOf({4}));
  ASSERT_EQ(c.layout(3).given_up, NodeIds());
  EXPECT_EQ(c.AnswerTo(ticket), nullptr);

  c.passes = nullptr;
  ASSERT_TRUE(c.RunUntil(Seconds(1), [&] { return c.AnswerTo(ticket) != nullptr; }));
  EXPECT_EQ(*c.AnswerTo(ticket), absl::OkStatus());
  EXPECT_EQ(c.layout(3).given_up, NodesOf({4}));
}

// The one that is given up may still run, and the other would not know that it must refuse it.
TEST(GiveUp, CountsAsMissingBesideAMemberThatHasNotHeardOfIt) {
  Losing c(1, 5);
  c.Die({3, 4});
  ASSERT_TRUE(c.GiveUp(0, {4}).ok());
  ASSERT_TRUE(c.Apply(0, Losing::Replacing(4, 5)).ok());
  c.Run(Seconds(20));
  EXPECT_FALSE(c[0].layouts().all_acked);
  c.Restart(3);
  EXPECT_TRUE(c.Settles());
}

TEST(GiveUp, KeepsRingAndVotersAndTheStepsOfAMove) {
  Losing c;
  c.node(3).lane_up_to = MoveStep::kAck;
  ASSERT_TRUE(c.Apply(0, Losing::Adding(3)).ok());
  c.Run(Seconds(1));
  const Layout before = c.layout();
  c.Die({2});
  ASSERT_TRUE(c.GiveUp(1, {2}).ok());
  c.Run(Seconds(1));
  c.Restart(0);
  EXPECT_EQ(c.layout().members, before.members);
  EXPECT_EQ(c.layout().voters, before.voters);
  EXPECT_EQ(c.layout().fence, before.fence);
  EXPECT_EQ(c.layout().epoch, before.epoch + 1);
  EXPECT_TRUE(c[0].layouts().reads_other);
  EXPECT_TRUE(c.AllKnow({0, 1}, MoveStep::kSync));
  // The way back is still open.
  ASSERT_TRUE(c.Apply(0, LayoutChange::Abort{}).ok());
  EXPECT_TRUE(c.Settles());
  EXPECT_EQ(c.layout().given_up, NodesOf({2}));
}

// With N = 1, the keys that move to node 3 would be left without any replica.
TEST(GiveUp, OfTheOnlyNewReplicaOfARangeAbortsTheRebalance) {
  Losing c;
  ASSERT_TRUE(c.Apply(0, LayoutChange::Create{{.name = "single", .n = 1, .r = {}, .w = {}}}).ok());
  ASSERT_TRUE(c.Settles());
  c.node(3).lane_up_to = MoveStep::kAck;
  ASSERT_TRUE(c.Apply(0, Losing::Adding(3)).ok());
  c.Run(Seconds(1));
  c.Die({3});
  ASSERT_TRUE(c.GiveUp(0, {3}).ok());
  EXPECT_TRUE(c.Settles());
  EXPECT_EQ(MembersOf(c.layout()), NodesOf({0, 1, 2}));
}

TEST(GiveUp, NeedsAMajorityToBeLeft) {
  Losing c;
  EXPECT_EQ(c.GiveUp(0, {1, 2}).code(), absl::StatusCode::kFailedPrecondition);
  EXPECT_EQ(c.layout().epoch, 1u);
}

TEST(GiveUp, TwiceChangesNothing) {
  Losing c;
  c.Die({2});
  ASSERT_TRUE(c.GiveUp(0, {2}).ok());
  ASSERT_TRUE(c.GiveUp(0, {2}).ok());
  EXPECT_EQ(c.layout().epoch, 2u);
}

TEST(GiveUp, IsRefusedBesideALivingMemberOfTwoReleasesBefore) {
  Losing c;
  c.Runs(1, "0.4.0");
  c.Die({2});
  EXPECT_EQ(c.GiveUp(0, {2}).code(), absl::StatusCode::kFailedPrecondition);
  MemberChanges forced = Losing::Replacing(2, 3);
  forced.lost = NodesOf({2});
  EXPECT_THAT(c.Apply(0, forced).message(), testing::HasSubstr("runs 0.4.0; nothing was changed. Upgrade"));
}

TEST(LastVersion, OfAMemberThatIsDownOutlivesRestartsOfAllOthers) {
  Losing c(0);
  c.Runs(2, "0.4.0");
  c.Die({2});
  c.Die({0, 1});
  c.node(1).disk.erase("cluster/versions");  // as if it had run 0.3
  c.Restart(0);
  EXPECT_EQ(c[0].known().at(IdOf(2)).facts.version, "0.4.0");
  c.Restart(1);
  c.Run(Seconds(2));
  EXPECT_EQ(c[1].known().at(IdOf(2)).facts.version, "0.4.0");
  c.Restart(2);
  c.Run(Seconds(2));
  EXPECT_EQ(c[0].known().at(IdOf(2)).facts.version, FirstVersionAt(kOwnLevel));
}

TEST(GiveUp, IsWhatForceMeans) {
  Losing c;
  c.Die({2});
  MemberChanges forced = Losing::Replacing(2, 3);
  forced.lost = NodesOf({2});
  ASSERT_TRUE(c.Apply(0, forced).ok());
  EXPECT_EQ(c.layout().given_up, NodesOf({2}));
}

TEST(GiveUp, ANodeThatReturnsIsNotHeardAndEnds) {
  Losing c;
  c.Die({2});
  ASSERT_TRUE(c.GiveUp(0, {2}).ok());
  const uint64_t generation = c[0].known().at(IdOf(2)).generation;
  c.Restart(2);
  ASSERT_TRUE(c.RunUntil(Seconds(2), [&] { return !c.node(2).removed.empty(); }));
  EXPECT_NE(c.node(2).removed.find("was given up"), std::string::npos);
  EXPECT_EQ(c[0].known().at(IdOf(2)).generation, generation);
}

TEST(GiveUp, EndsTheWaitForANodeThatWasReplaced) {
  Losing c;
  c.Die({2});
  ASSERT_TRUE(c.Apply(0, Losing::Replacing(2, 3)).ok());
  ASSERT_TRUE(c.Settles());
  ASSERT_EQ(c[0].layouts().leaving, NodesOf({2}));
  ASSERT_TRUE(c.GiveUp(0, {2}).ok());
  c.Run(Seconds(1));
  EXPECT_TRUE(c.AtAll([](const Membership& m) { return !m.layouts().cut_rests(); }));
}

// Node 0 has sync-acked, node 1 has accepted an abort, and node 2 is dead.
struct Contested : Losing {
  Contested() : Losing(2) {
    node(3).lane_up_to = MoveStep::kAck;
    EXPECT_TRUE(Apply(0, Adding(3)).ok());
    Run(Seconds(1));
    passes = [](int from, int to, const control::Message& message) {
      if (Is<control::Prepare>(message)) return from == 4 && to != 0;
      if (Is<control::Accept>(message)) return from == 4 && to == 1;
      return from != 4 || Is<control::Hello>(message);
    };
    Change(4, Seconds(1), LayoutChange::Abort{});
    Run(Millis(150));
    Crash(4);
    Crash(2);
    Allow(MoveStep::kDone);
    Run(Seconds(4));
    EXPECT_TRUE(AllKnow({0, 3}, MoveStep::kSyncAck));
    EXPECT_FALSE(AllKnow({1}, MoveStep::kSyncAck));
    passes = nullptr;
  }
};

TEST(GiveUp, SettlesAnAbortThatNoMajorityWouldAcceptAnyMore) {
  Contested c;
  c.Run(Seconds(20));
  ASSERT_TRUE(c[0].layouts().moving());
  ASSERT_TRUE(c.GiveUp(0, {2}).ok());
  EXPECT_TRUE(c.Settles());
  EXPECT_EQ(MembersOf(c.layout()), NodesOf({0, 1, 2, 3}));
}

// The newcomer has not accepted, so it does not shun node 2, which may know that the abort was chosen.
TEST(GiveUp, ThatDroppedAnAbortIsNotFinishedByAMajority) {
  Contested c;
  const uint64_t epoch = c.layout().epoch;
  c.passes = [](int, int to, const control::Message& message) {
    return to != 3 || !Is<control::Accept>(message);
  };
  EXPECT_EQ(c.GiveUp(0, {2}).code(), absl::StatusCode::kUnknown);
  c.Run(Seconds(20));
  EXPECT_EQ(c.layout().epoch, epoch);
  c.passes = nullptr;
  EXPECT_TRUE(c.RunUntil(Seconds(20), [&] { return c.layout().GaveUp(IdOf(2)); }));
}

// The abort is chosen, and only the newcomer knows it. It is slow, so that nobody takes it for dead.
TEST(GiveUp, DoesNotDropAnAbortWhileAMemberMayKnowThatItIsChosen) {
  Losing c(1);
  c.node(3).lane_up_to = MoveStep::kAck;
  ASSERT_TRUE(c.Apply(0, Losing::Adding(3)).ok());
  c.Run(Seconds(1));
  const uint64_t epoch = c.layout().epoch;
  c.passes = [&](int from, int to, const control::Message& message) {
    if (from == 3) return to != 0 ? !Is<control::LayoutPush>(message) : Is<control::Hello>(message);
    return !Is<control::Prepare>(message);
  };
  ASSERT_TRUE(c.Apply(3, LayoutChange::Abort{}).ok());
  c.Die({2});
  // Node 0 does not accept the abort, as if it had sync-acked.
  c.passes = [&](int from, int to, const control::Message& message) {
    const auto* const accept = std::get_if<control::Accept>(&message.body);
    if (accept != nullptr && accept->layout.abort && to == 0) return false;
    return (from != 3 && to != 3) || Is<control::Hello>(message);
  };
  c.Change(1, Seconds(10), LayoutChange::GiveUp{NodesOf({2})});
  c.Run(Seconds(11));
  EXPECT_EQ(c.layout(0).epoch, epoch);
  c.passes = nullptr;
  ASSERT_TRUE(c.GiveUp(0, {2}).ok());
  EXPECT_TRUE(c.Settles());
  EXPECT_EQ(MembersOf(c.layout()), NodesOf({0, 1, 2}));
}

TEST(LostVotes, ReturnWhenAllMembersHaveAnswered) {
  Losing c;
  for (const int i : {1, 2}) c.LoseStore(i);
  for (const int i : {1, 2}) c.Restart(i);
  EXPECT_TRUE(c.Settles());
  EXPECT_TRUE(c.TakesKeyspace(0));
  EXPECT_FALSE(NeedsFormat3(c.layout()));
}

TEST(LostVotes, ReturnDuringAMoveThatCannotEndWithoutThem) {
  Losing c;
  c.node(3).lane_up_to = MoveStep::kAck;
  ASSERT_TRUE(c.Apply(0, Losing::Adding(3)).ok());
  c.Run(Seconds(1));
  for (const int i : {1, 2}) c.LoseStore(i);
  for (const int i : {1, 2}) c.Restart(i);
  c.Allow(MoveStep::kDone);
  EXPECT_TRUE(c.Settles());
}

// Nodes 1 and 2 choose a keyspace while node 0 is cut off. Then node 1 loses its store, and node 2 is cut
// off.
struct OnlyOneKnows : Losing {
  OnlyOneKnows() : Losing(0) {
    node(0).side = 1;
    EXPECT_TRUE(TakesKeyspace(2));
    LoseStore(1);
    node(0).side = 0;
    node(2).side = 1;
    Restart(1);
    Run(Seconds(20));
  }
};

TEST(LostVotes, DoNotReturnWhileAMemberThatMayKnowALaterLayoutIsAway) {
  OnlyOneKnows c;
  EXPECT_TRUE(c[1].Abstains());
  EXPECT_EQ(c.layout(0).epoch, 1u);
  c.node(2).side = 0;
  EXPECT_TRUE(c.Settles());
  EXPECT_EQ(c.layout(0).keyspaces.size(), 2u);
}

TEST(LostVotes, ReturnWhenThatMemberIsGivenUp) {
  OnlyOneKnows c;
  c.Crash(2);
  c.ForgetLines();
  ASSERT_TRUE(c.GiveUp(0, {2}).ok());
  EXPECT_TRUE(c.Settles());
  EXPECT_TRUE(c.TakesKeyspace(1));
}

TEST(LostVotes, AMemberThatReturnsWhileItIsBeingGivenUpBringsNoLayout) {
  OnlyOneKnows c;
  c.ForgetLines();
  // Both have accepted the give-up, and node 0 has yet to hear so.
  bool accepted = false;
  c.passes = [&](int, int, const control::Message& message) {
    accepted = accepted || (Is<control::Accepted>(message));
    return !accepted || (!Is<control::Accepted>(message) && !Is<control::Prepare>(message));
  };
  c.Change(0, Seconds(10), LayoutChange::GiveUp{NodesOf({2})});
  ASSERT_TRUE(c.RunUntil(Seconds(10), [&] { return accepted; }));
  c.node(2).side = 0;
  c.Run(Seconds(1));
  EXPECT_EQ(c.layout(0).epoch, 1u);
  EXPECT_EQ(c.layout(1).epoch, 1u);
}

TEST(Settings, AChangedZoneIsNamedWithThePlanThatAppliesIt) {
  Losing c(0);
  EXPECT_EQ(c.LogLinesWith(0, "node.zone"), 0);
  c.node(0).config.self.zone = "rack7";
  c.Restart(0);
  c.Run(Seconds(3));
  EXPECT_EQ(c.LogLinesWith(0, "gyre cluster plan --zone " + ToString(IdOf(0)) + "=rack7"), 1);
  EXPECT_EQ(c.LogLinesWith(0, "node.weight"), 0);
}

}  // namespace
}  // namespace gyre
