// Nodes and stores that never return: giving up, votes that come back, take-overs, older copies.
#include <algorithm>
#include <gtest/gtest.h>
#include <variant>
#include <vector>

#include "tests/server/core/membership/moving_cluster.h"

namespace gyre {
namespace {

using NodeIds = std::vector<NodeId>;

NodeIds Named(std::initializer_list<int> nodes) {
  NodeIds ids;
  for (const int i : nodes) ids.push_back(IdOf(i));
  return ids;
}

template <typename Body>
bool Is(const control::Message& message) {
  return std::holds_alternative<Body>(message.body);
}

struct Losing : Moving {
  explicit Losing(int strangers = 1, int members = 3) : Moving(strangers, members) {
    for (int i = 0; i < size(); ++i) Runs(i, "0.3.0");
  }
  void Runs(int i, const std::string& version) {
    (*this)[i].SetFacts({.version = version});
    Run(Seconds(1));
  }
  void Restart(int i) {
    if (up(i)) Crash(i);
    Start(i);
    (*this)[i].SetFacts({.version = "0.3.0"});
  }
  // And the others have noticed.
  void Die(std::initializer_list<int> nodes) {
    for (const int i : nodes) Crash(i);
    Run(Seconds(4));
  }
  absl::Status Command(int i, LayoutChange::What what) {
    const uint64_t ticket = Change(i, Seconds(10), std::move(what));
    EXPECT_TRUE(RunUntil(Seconds(11), [&] { return AnswerTo(ticket) != nullptr; }));
    return *AnswerTo(ticket);
  }
  absl::Status GiveUp(int i, std::initializer_list<int> nodes) {
    return Command(i, LayoutChange::GiveUp{Named(nodes)});
  }
  absl::Status TakeOver(int i, std::initializer_list<int> kept) {
    return Command(i, LayoutChange::TakeOver{Named(kept)});
  }
  bool TakesKeyspace(int i) {
    return Apply(i, LayoutChange::Create{{.name = "k" + std::to_string(++keyspaces), .r = {}, .w = {}}}).ok();
  }
  bool Settles() {
    return RunUntil(Seconds(30), [&] {
      return Agreed() && AllOver() &&
             AtAll([](const Membership& m) { return IsFinished(m.view()->layout) && !m.Abstains(); });
    });
  }
  int keyspaces = 100;
};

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
  EXPECT_EQ(c[0].awaited(), Named({3}));
  ASSERT_TRUE(c.GiveUp(0, {3}).ok());
  EXPECT_TRUE(c.Settles());
  EXPECT_EQ(MembersOf(c.layout()), Named({0, 1, 2, 3}));
  EXPECT_EQ(c.layout().voters, Named({0, 1, 2}));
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
  EXPECT_EQ(c.layout().given_up, Named({2}));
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

TEST(GiveUp, IsRefusedBesideALivingMemberOfTheReleaseBefore) {
  Losing c;
  c.Runs(1, "0.2.0");
  c.Die({2});
  EXPECT_EQ(c.GiveUp(0, {2}).code(), absl::StatusCode::kFailedPrecondition);
  // By force it goes as it went there.
  MemberChanges forced = Losing::Replacing(2, 3);
  forced.lost = Named({2});
  ASSERT_TRUE(c.Apply(0, forced).ok());
  EXPECT_FALSE(NeedsFormat3(c.layout()));
}

TEST(GiveUp, IsWhatForceMeans) {
  Losing c;
  c.Die({2});
  MemberChanges forced = Losing::Replacing(2, 3);
  forced.lost = Named({2});
  ASSERT_TRUE(c.Apply(0, forced).ok());
  EXPECT_EQ(c.layout().given_up, Named({2}));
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
  ASSERT_EQ(c[0].layouts().leaving, Named({2}));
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
  EXPECT_EQ(MembersOf(c.layout()), Named({0, 1, 2, 3}));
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
  c.Change(1, Seconds(10), LayoutChange::GiveUp{Named({2})});
  c.Run(Seconds(11));
  EXPECT_EQ(c.layout(0).epoch, epoch);
  c.passes = nullptr;
  ASSERT_TRUE(c.GiveUp(0, {2}).ok());
  EXPECT_TRUE(c.Settles());
  EXPECT_EQ(MembersOf(c.layout()), Named({0, 1, 2}));
}

TEST(LostVotes, ReturnWhenAllMembersHaveAnswered) {
  Losing c;
  for (const int i : {1, 2}) c.LoseStore(i);
  for (const int i : {1, 2}) c.Restart(i);
  EXPECT_TRUE(c.Settles());
  EXPECT_TRUE(c.TakesKeyspace(0));
  EXPECT_FALSE(NeedsFormat3(c.layout()));  // so the nodes may still go back to 0.2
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
  c.Change(0, Seconds(10), LayoutChange::GiveUp{Named({2})});
  ASSERT_TRUE(c.RunUntil(Seconds(10), [&] { return accepted; }));
  c.node(2).side = 0;
  c.Run(Seconds(1));
  EXPECT_EQ(c.layout(0).epoch, 1u);
  EXPECT_EQ(c.layout(1).epoch, 1u);
}

TEST(TakeOver, GoesOnWithTheRingUnderANewId) {
  Losing c;
  const Layout before = c.layout();
  c.Die({1, 2});
  ASSERT_FALSE(c.TakesKeyspace(0));
  ASSERT_TRUE(c.TakeOver(0, {0}).ok());
  EXPECT_NE(c.layout().cluster_id, before.cluster_id);
  EXPECT_EQ(c.layout().former_ids, std::vector<uint64_t>{before.cluster_id});
  EXPECT_EQ(c.layout().members, before.members);
  EXPECT_EQ(c.layout().voters, Named({0}));
  EXPECT_EQ(c.layout().given_up, Named({1, 2}));
  EXPECT_TRUE(c.TakesKeyspace(0));
  // The node that waited to be added has followed.
  ASSERT_TRUE(c.Settles());
  ASSERT_TRUE(c.Apply(0, Losing::Replacing(1, 3)).ok());
  ASSERT_TRUE(c.Settles());
  EXPECT_EQ(c.layout().voters, Named({0, 3}));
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
  c.Change(0, Seconds(10), LayoutChange::TakeOver{Named({0, 1})});
  ASSERT_TRUE(c.RunUntil(Seconds(1), [&] { return c[1].taking_over(); }));
  c.LoseStore(0);
  c.Restart(0);
  c.passes = nullptr;
  ASSERT_TRUE(c.Settles());
  EXPECT_EQ(c.layout().voters, Named({0, 1}));
}

TEST(TakeOver, ANodeThatHasPromisedHearsTheLostSideNoMore) {
  Losing c(0, 5);
  c.passes = [](int, int, const control::Message& message) { return !Is<control::TakeOverPromise>(message); };
  c.Change(0, Seconds(10), LayoutChange::TakeOver{Named({0, 1})});
  ASSERT_TRUE(c.RunUntil(Seconds(1), [&] { return c[1].taking_over(); }));
  ASSERT_TRUE(c.TakesKeyspace(2));
  c.Run(Seconds(1));
  EXPECT_EQ(c.layout(1).epoch, 1u);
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
  EXPECT_EQ(c.layout().voters, Named({0, 3}));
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
