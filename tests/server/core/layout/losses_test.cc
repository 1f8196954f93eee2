// What the status advises about lost nodes, what giving them up is said to cost, and which plans would stand
// still.
#include "server/core/layout/losses.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "ring/features.h"
#include "server/core/layout/layout_line.h"
#include "server/core/membership/agreement/change.h"
#include "server/core/membership/base/codec.h"
#include "tests/server/core/layout/plans.h"

namespace gyre {
namespace {

using testing::ElementsAre;
using testing::HasSubstr;
using testing::IsEmpty;

Layout FirstOf(std::initializer_list<NodeId> nodes) {
  std::vector<FirstMember> members;
  for (const NodeId node : nodes) members.push_back({node, "", 1});
  return FirstLayout(std::move(members));
}

Layouts Active(Layout layout) { return {.view = *MakeView(std::move(layout))}; }

ClusterStatistics OnlyUp(std::initializer_list<NodeId> nodes) {
  ClusterStatistics statistics;
  for (const NodeId node : nodes) statistics[node] = {.up = true, .version = FirstVersionAt(kOwnLevel)};
  return statistics;
}

std::vector<std::string> Commands(const Diagnosis& diagnosis) {
  std::vector<std::string> commands;
  commands.reserve(diagnosis.advice.size());
  for (const Advice& advice : diagnosis.advice) commands.push_back(advice.command);
  return commands;
}

// A is being replaced by X, and each key has one replica.
Layouts ReplacingTheOnlyReplica() {
  Layout before = FirstOf({A, B, C});
  before.keyspaces[0].n = 1;
  return {.view = *MakeView(*WithMembers(before, {.replace = {{A, {X}}}})),
          .other = *MakeView(before),
          .reads_other = true};
}

TEST(StrandedRanges, AGiveUpSaysThatTheRebalanceGoesBack) {
  EXPECT_THAT(PlanGiveUp(ReplacingTheOnlyReplica(), {X}, OnlyUp({A, B, C}))->warnings,
              testing::Contains(HasSubstr("the nodes abort the rebalance")));
}

TEST(StrandedRanges, AnAbortDoesNotGoBackToReplicasThatAreGivenUp) {
  const Layouts layouts = ReplacingTheOnlyReplica();
  const auto abort_without = [&](NodeId node) {
    return Apply({.newest = **MakeView(GivenUp(layouts.view->layout, {node})), .other = layouts.other.get()},
                 LayoutChange::Abort{})
        .status();
  };
  EXPECT_TRUE(abort_without(X).ok());
  EXPECT_THAT(std::string(abort_without(A).message()), HasSubstr("Let the rebalance end"));
}

TEST(StrandedRanges, APlanDoesNotMoveKeysToAMemberThatIsGivenUp) {
  const auto base = *MakeView(GivenUp(ReplacingTheOnlyReplica().other->layout, {C}));
  EXPECT_THAT(MakePlan(*base, {.remove = {A}}, OnlyUp({A, B}))->obstacles,
              ElementsAre(HasSubstr("--replace or --remove")));
  EXPECT_THAT(MakePlan(*base, {.remove = {A, C}}, OnlyUp({A, B}))->obstacles, IsEmpty());
}

TEST(Diagnose, AdvisesNothingWhileAllAreUp) {
  const Diagnosis diagnosis = Diagnose(Active(FirstOf({A, B, C})), OnlyUp({A, B, C}), false);
  EXPECT_EQ(diagnosis.layout_blocked, "");
  EXPECT_THAT(diagnosis.advice, IsEmpty());
}

TEST(Diagnose, NamesAllThatAreAwayInOneCommand) {
  const Diagnosis diagnosis = Diagnose(Active(FirstOf({A, B, C, D, E})), OnlyUp({A, B, C}), false);
  EXPECT_EQ(diagnosis.layout_blocked, "");
  EXPECT_THAT(Commands(diagnosis), ElementsAre("gyre cluster give-up 0000000000000004 0000000000000005"));
}

TEST(Diagnose, AdvisesATakeOverWithoutAMajority) {
  const Diagnosis diagnosis = Diagnose(Active(FirstOf({A, B, C, D})), OnlyUp({A, B, X}), false);
  EXPECT_EQ(diagnosis.layout_blocked, "only 2 of 4 voters can be reached, and 3 are needed");
  EXPECT_THAT(Commands(diagnosis),
              ElementsAre("gyre cluster take-over --keep 0000000000000001 0000000000000002"));
}

TEST(Diagnose, SaysWhatLostVotesWaitFor) {
  ClusterStatistics statistics = OnlyUp({A, B});
  statistics[B].vote_lost = true;
  const Diagnosis diagnosis = Diagnose(Active(FirstOf({A, B, C})), statistics, false);
  EXPECT_THAT(diagnosis.layout_blocked,
              HasSubstr("once node 0000000000000003 can be reached or is given up"));
  EXPECT_THAT(Commands(diagnosis), ElementsAre("gyre cluster give-up 0000000000000003"));
}

TEST(Diagnose, SpeaksOfSeveralNodesThatAreAwayInThePlural) {
  ClusterStatistics statistics = OnlyUp({A, B, C});
  statistics[B].vote_lost = true;
  EXPECT_THAT(Diagnose(Active(FirstOf({A, B, C, D, E})), statistics, false).layout_blocked,
              HasSubstr("once nodes 0000000000000004, 0000000000000005 can be reached or are given up"));
}

TEST(Diagnose, GoesOnWithTheLossAndTheReplacement) {
  ClusterStatistics statistics = OnlyUp({A, B});
  statistics[B].closed = true;
  EXPECT_THAT(Commands(Diagnose(Active(GivenUp(FirstOf({A, B, C}), {C})), statistics, false)),
              ElementsAre("gyre cluster accept-loss",
                          "gyre cluster plan --replace 0000000000000003=NEW --out plan.json"));
}

TEST(Diagnose, NamesEachNodeWhoseRebuildAsksForConsent) {
  ClusterStatistics statistics = OnlyUp({A, B, C});
  statistics[A].asks_for_consent = statistics[C].asks_for_consent = true;
  const Diagnosis diagnosis = Diagnose(Active(FirstOf({A, B, C})), statistics, false);
  ASSERT_THAT(Commands(diagnosis), ElementsAre("gyre cluster accept-damage 0000000000000001",
                                               "gyre cluster accept-damage 0000000000000003"));
  EXPECT_THAT(diagnosis.advice[0].problem, testing::EndsWith("Restore a backup afterwards."));
}

TEST(PlanGiveUp, TellsOfALossOnlyWhereAWholeQuorumIsGone) {
  const Layouts three = Active(FirstOf({A, B, C}));
  ClusterStatistics statistics = OnlyUp({A, B});
  EXPECT_THAT(PlanGiveUp(three, {C}, statistics)->loss, IsEmpty());
  statistics[B].filling = true;
  const Farewell farewell = *PlanGiveUp(three, {C}, statistics);
  ASSERT_EQ(farewell.loss.size(), 1u);
  EXPECT_THAT(farewell.loss[0].sentence, HasSubstr("keyspace 'default': 100 % of the keys may lack"));
}

TEST(PlanGiveUp, CountsTheNodesThatWereGivenUpBefore) {
  const Layouts five = Active(GivenUp(FirstOf({A, B, C, D, E}), {E}));
  EXPECT_EQ(PlanGiveUp(five, {D}, OnlyUp({A, B, C}))->loss.size(), 1u);
}

TEST(PlanGiveUp, RefusesWithWhatToDoInstead) {
  const Layouts three = Active(FirstOf({A, B, C}));
  const auto why = [&](const std::vector<NodeId>& nodes, const ClusterStatistics& statistics) {
    return std::string(PlanGiveUp(three, nodes, statistics).status().message());
  };
  EXPECT_THAT(why({C}, OnlyUp({A, B, C})), HasSubstr("is up"));
  EXPECT_THAT(why({X}, OnlyUp({A, B, C})), HasSubstr("is not a member"));
  EXPECT_THAT(why({B, C}, OnlyUp({A})), HasSubstr("gyre cluster take-over --keep 0000000000000001"));
  ClusterStatistics mixed = OnlyUp({A, B});
  mixed[B].version = "0.4.0";
  EXPECT_THAT(why({C}, mixed), HasSubstr("node 0000000000000002 runs 0.4.0; nothing was changed. Upgrade"));
  EXPECT_EQ(Diagnose(three, mixed, /*taking_over=*/false).advice.at(0).kind, Advice::Kind::kUpgrade);
}

TEST(PlanTakeOver, KeepsExactlyTheMembersThatAreUp) {
  const Layouts five = Active(FirstOf({A, B, C, D, E}));
  EXPECT_EQ(PlanTakeOver(five, {A, B}, OnlyUp({A, B}))->given_up, (std::vector{C, D, E}));
  EXPECT_EQ(PlanTakeOver(five, {A}, OnlyUp({A, B})).status().code(), absl::StatusCode::kFailedPrecondition);
  EXPECT_EQ(PlanTakeOver(five, {A, B}, OnlyUp({A})).status().code(), absl::StatusCode::kFailedPrecondition);
  EXPECT_EQ(PlanTakeOver(five, {A, X}, OnlyUp({A, X})).status().code(), absl::StatusCode::kInvalidArgument);
}

TEST(PlanTakeOver, WarnsThatChangesOfTheLostSideAreUndone) {
  const Layouts three = Active(FirstOf({A, B, C}));
  const auto warns = testing::Contains(HasSubstr("A change that only the lost side knew of is undone"));
  EXPECT_THAT(PlanTakeOver(three, {A}, OnlyUp({A}))->warnings, warns);
  EXPECT_THAT(PlanTakeOver(three, {A, B, C}, OnlyUp({A, B, C}))->warnings, testing::Not(warns));
}

TEST(Obstacles, OnlyForMembersThatTheRebalanceNeeds) {
  const auto five = *MakeView(FirstOf({A, B, C, D, E}));
  const auto obstacles = [&](const MemberChanges& changes, const ClusterStatistics& statistics) {
    return MakePlan(*five, changes, statistics)->obstacles;
  };
  EXPECT_THAT(obstacles(Replacing(E, X, ""), OnlyUp({A, B, C, D, X})), IsEmpty());
  EXPECT_THAT(obstacles(Replacing(A, X, ""), OnlyUp({A, B, C, D, X})), IsEmpty());
  // E would get some of the rows of A.
  EXPECT_THAT(obstacles(Removing(A), OnlyUp({A, B, C, D})),
              ElementsAre(HasSubstr("gyre cluster give-up 0000000000000005")));
  EXPECT_THAT(obstacles(Adding(X, ""), OnlyUp({A, B, C, D, E})), ElementsAre(HasSubstr("the new node")));
  EXPECT_THAT(obstacles(Adding(X, ""), OnlyUp({A, B, X})), ElementsAre(HasSubstr("gyre cluster take-over")));
}

TEST(Obstacles, ShrinkingBelowNNeedsTheMembersThatStay) {
  const auto three = *MakeView(FirstOf({A, B, C}));
  EXPECT_THAT(MakePlan(*three, Removing(C), OnlyUp({A, B}))->obstacles, IsEmpty());
  EXPECT_THAT(MakePlan(*three, Removing(C), OnlyUp({A, C}))->obstacles,
              ElementsAre(HasSubstr("would stall without node 0000000000000002")));
}

TEST(Obstacles, TheLastMemberEndsItsRefillBeforeTheClusterGrows) {
  Layout shrunk = FirstOf({A});
  shrunk.epoch = 3;
  shrunk.removed = {B, C};
  ClusterStatistics statistics = OnlyUp({A, D});
  const auto obstacles = [&] {
    return MakePlan(**MakeView(shrunk), {.add = {{D, "", 1}}}, statistics)->obstacles;
  };
  EXPECT_THAT(obstacles(), IsEmpty());
  statistics[A].filling = true;
  EXPECT_THAT(obstacles(), ElementsAre(HasSubstr("the only member is refilling")));
}

TEST(Obstacles, ReplacingNodesThatAreGivenUpNeedsNoForce) {
  const auto base = *MakeView(*TakenOver(FirstOf({A, B, C}), nullptr, {A}, 77));
  const MemberChanges changes = {.replace = {{B, {D, "", 1}}, {C, {E, "", 1}}}};
  const Plan plan = *MakePlan(*base, changes, OnlyUp({A, D, E}));
  EXPECT_THAT(plan.loss, IsEmpty());
  EXPECT_THAT(plan.obstacles, IsEmpty());
}

TEST(LayoutWithLosses, IsStoredInFormat3AndNothingElseIs) {
  const Layout moving = *WithMembers(FirstOf({A, B, C}), Adding(D, ""));
  EXPECT_EQ(EncodeLayout(moving)[0], 1);
  for (const Layout& layout :
       {GivenUp(moving, {}), GivenUp(moving, {C}), *TakenOver(moving, nullptr, {A}, 77)}) {
    const std::string bytes = EncodeLayout(layout);
    EXPECT_EQ(bytes[0], 3);
    EXPECT_EQ(*DecodeLayout(bytes), layout);
    EXPECT_EQ(layout.moves_from(), moving.base_digest);
  }
}

}  // namespace
}  // namespace gyre
