// Plans and keyspaces with regions: what they lead to, what is refused, and what a lost region costs.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "server/core/layout/losses.h"
#include "server/core/layout/needed.h"
#include "server/core/layout/rebuild.h"
#include "server/core/layout/regions.h"
#include "server/core/membership/agreement/change.h"
#include "tests/server/core/layout/sites.h"

namespace gyre::sites {
namespace {

using testing::Contains;
using testing::ElementsAre;
using testing::HasSubstr;
using testing::IsEmpty;

std::shared_ptr<const View> Seen(const Layout& layout) { return MakeView(layout).value(); }
ClusterStatistics UpBut(std::initializer_list<NodeId> down) {
  ClusterStatistics statistics;
  for (const NodeId node : {E1, E2, E3, E4, W1, W2, W3, W4, N1}) statistics[node].up = true;
  for (const NodeId node : down) statistics[node].up = false;
  return statistics;
}
Plan PlanFor(const Layout& base, const MemberChanges& changes, std::initializer_list<NodeId> down = {}) {
  Plan plan = MakePlan(*Seen(base), changes, UpBut(down)).value();
  EXPECT_EQ(CheckSuccessor(base, plan.next), absl::OkStatus());
  return plan;
}
std::string CopiesOfLast(const Layout& layout) { return CopiesText(layout.keyspaces.back().regions); }
std::string Outcome(const auto& result) { return result.status().ToString(); }

TEST(PlanRegions, OneRegionStaysUnnamed) {
  for (const MemberChanges& changes :
       {Joining("", {E4}), Joining("default", {E4}), Copying("*", "default=2")}) {
    const Plan plan = PlanFor(Unnamed(), changes);
    EXPECT_THAT(plan.next.regions, IsEmpty());
    EXPECT_THAT(plan.region_losses, IsEmpty());
    EXPECT_THAT(plan.warnings, testing::Not(Contains(HasSubstr("region"))));
  }
}

TEST(PlanRegions, ARenameIsNoRebalance) {
  const Layout base = After(After(Unnamed(), Joining("north", {N1})), Joining("west", {W1}));
  const Plan plan =
      PlanFor(After(base, Copying("default", "north=1,west=1", "west")), {.name_region = "south"});
  EXPECT_FALSE(plan.next.moves());
  EXPECT_THAT(plan.moves, IsEmpty());
  EXPECT_THAT(plan.next.regions, ElementsAre("south", "north", "west"));
  EXPECT_EQ(CopiesOfLast(plan.next), "west=1,north=1,south=3");
  EXPECT_THAT(Outcome(WithMembers(base, {.name_region = "west"})), HasSubstr("already"));
  EXPECT_THAT(Outcome(WithMembers(base, {.remove = {N1}, .name_region = "east"})), HasSubstr("of its own"));
}

TEST(PlanRegions, ANewRegionMovesNoRowsAndVotesOnlyAfterwards) {
  const Plan plan = PlanFor(Unnamed(), Joining("west", {W1, W2, W3}));
  EXPECT_TRUE(plan.next.moves());
  EXPECT_EQ(plan.next.voters, Unnamed().voters);
  EXPECT_THAT(plan.moves, IsEmpty());
  // They fetch nothing, but must learn the stable cut.
  EXPECT_THAT(GainersOf(*Seen(Unnamed()), *Seen(plan.next)), ElementsAre(W1, W2, W3));
  EXPECT_EQ(CopiesOfLast(plan.next), "default=3");
  EXPECT_THAT(plan.warnings, ElementsAre(HasSubstr("'west' is new"), HasSubstr("third site")));
  EXPECT_EQ(plan.region_losses.back(),
            "Losing west would stop changes of members and keyspaces (no majority left).");
}

TEST(PlanRegions, EachRegionIsBalancedByItself) {
  const Plan plan = PlanFor(After(Shop(), Copying("default", "west=3")), Joining("west", {W4}));
  EXPECT_LT(plan.after.replicated, 1.05);
  EXPECT_EQ(plan.next.members[0], Shop().members[0]);
  ASSERT_EQ(plan.moves.size(), 3u);
  for (const Plan::Move& move : plan.moves) {
    EXPECT_THAT(move.from, testing::AnyOf(W1, W2, W3));
    EXPECT_EQ(move.to, W4);
  }
}

TEST(PlanRegions, CopiesChangeOnlyWhereTheyAreNamed) {
  EXPECT_EQ(CopiesOfLast(After(Shop(), Copying("carts", "north=1,east=2"))), "east=2,north=1,west=3");
  EXPECT_EQ(CopiesOfLast(After(Shop(), Copying("carts", "east=0"))), "west=3");
  const Layout tables = *WithKeyspace(*WithKeyspace(Shop(), {.name = "dynamodb"}), {.name = "dynamodb.a"});
  std::vector<std::string> copies;
  for (const KeyspaceSpec& each : After(tables, Copying("dynamodb*", "west=2")).keyspaces)
    copies.push_back(CopiesText(each.regions));
  EXPECT_THAT(copies, ElementsAre("east=3", "east=3,west=3", "east=3,west=2", "east=3,west=2"));
}

TEST(PlanRegions, AllCompareAfterARegroupingAndAnAbortUndoesIt) {
  const Layout base = Shop();
  for (const MemberChanges& changes :
       {Localizing("carts", false), Copying("carts", "west=3", "west"), Copying("carts", "west=2")}) {
    const Layout next = PlanFor(base, changes).next;
    ASSERT_TRUE(next.moves());
    EXPECT_EQ(ResizeOf(*Seen(base), *Seen(next), 2), Resize::kRegrouped);
    EXPECT_THAT(GainersOf(*Seen(base), *Seen(next)), ElementsAre(E1, E2, E3, W1, W2, W3));
    EXPECT_EQ(AbortOf(next, OldPlacementOf(next, base), {}).keyspaces, base.keyspaces);
  }
  EXPECT_THAT(PlanFor(base, Copying("carts", "west=0"), {W3}).obstacles, ElementsAre(HasSubstr("stall")));
  EXPECT_THAT(PlanFor(base, Copying("carts", "west=0"), {N1}).obstacles, IsEmpty());
}

TEST(PlanRegions, WarnsIfReadsWouldNoLongerMeetWrites) {
  const ReplicaCount two = {ReplicaCount::How::kCount, 2};
  const Layout base = *WithKeyspace(Shop(), {.name = "fixed", .r = two, .w = two});
  const auto warns = Contains(HasSubstr("would no longer have R + W > N"));
  EXPECT_THAT(PlanFor(base, Copying("fixed", "west=2")).warnings, warns);
  EXPECT_THAT(PlanFor(base, Copying("default", "west=2")).warnings, testing::Not(warns));
  EXPECT_THAT(PlanFor(After(base, Copying("fixed", "west=2")), Copying("fixed", "west=3")).warnings,
              testing::Not(warns));
}

TEST(PlanRegions, ANewKeyspaceThatDoesNotFitTheOldestRegionGoesToTheHomeOfDefault) {
  const Layout moved = After(Shop(), Copying("*", "east=0,west=3"));
  EXPECT_EQ(CopiesOfLast(*WithKeyspace(moved, {.name = "new"})), "east=3");
  const Layout created = WithKeyspace(After(moved, {.remove = {E3}}), {.name = "new"}).value();
  EXPECT_EQ(CopiesOfLast(created), "west=3");
  EXPECT_TRUE(Shows(*Seen(created), LayoutChange::Create{{.name = "new"}}));
}

TEST(PlanRegions, RefusesWithTheWayOut) {
  const Layout base = *WithKeyspace(Shop(), {.name = "locks", .conflict = ConflictRule::kLinearizable});
  MemberChanges many;
  for (uint64_t id = 40; id < 46; ++id)
    many.add.push_back({.node = NodeId{id}, .region = "r" + std::to_string(id)});
  const std::pair<MemberChanges, const char*> rows[] = {
      {Copying("carts", "wset=0"), "no region 'wset'; the members are in east, west, north"},
      {Copying("carts", "west=3", "wset"), "no region 'wset'"},
      {Copying("x*", "west=3"), "no keyspace 'x*'"},
      {Copying("carts", "west=4"),
       "has only 3 members; add nodes there, or choose west=3 (in a plan, append --copies carts:west=3)"},
      {Copying("carts", "east=0,west=0"), "no copy would be left"},
      {Copying("carts", "east=0,north=1"), "--home carts:west"},
      {Copying("carts", "west=3", "north"), "home 'north' would have no copies"},
      {Copying("carts", "west=3"), "changes nothing"},
      {Localizing("*"), "keyspace 'locks': quorums: a linearizable"},
      {{.keyspace_n = {{"carts", 2}}}, "--copies carts:east=3,west=3"},
      {{.keyspace_n = {{"default", 4}}}, "has only 3 members"},
      {{.remove = {N1}, .placements = Localizing("default").placements}, "either members or copies"},
      {{.remove = {W3}}, "--copies carts:west=2"},
      {{.remove = {W1, W2, W3}}, "--copies carts:west=0"},
      {{.replace = {{E1, {.node = W4, .region = "west"}}}}, "cannot replace"},
      {Joining("", {E4}), "restart it with node.region"},
      {Joining("East", {E4}), "cannot name a region"},
      {{.name_region = "south"}, "only the region 'default'"},
      {many, "9 regions"},
  };
  for (const auto& [changes, words] : rows)
    EXPECT_THAT(Outcome(WithMembers(base, changes)), HasSubstr(words));
  EXPECT_EQ(Outcome(WithMembers(After(base, Copying("carts", "west=2")), {.remove = {W3}})), "OK");
}

TEST(PlanRegions, NewKeyspacesMustFit) {
  constexpr ReplicaCount kThree = {ReplicaCount::How::kCount, 3};
  const std::pair<KeyspaceSpec, const char*> rows[] = {
      {{.name = "k", .n = 4}, "has only 3 members"},
      {{.name = "k", .regions = {{"north", 2}}}, "has only 1 member;"},
      {{.name = "k", .regions = {{"wset", 1}}}, "no region 'wset'"},
      {{.name = "k", .regions = {{"west", 1}, {"west", 1}}}, "twice"},
      {{.name = "dynamodb.a", .local_quorums = true}, "dynamodb*"},
      {{.name = "k", .w = kThree, .regions = {{"east", 3}, {"west", 2}}, .local_quorums = true},
       "smallest region"},
      {{.name = "k", .w = kThree, .regions = {{"east", 2}, {"west", 2}}}, "OK"},
  };
  for (const auto& [keyspace, words] : rows)
    EXPECT_THAT(Outcome(WithKeyspace(Shop(), keyspace)), HasSubstr(words));
  EXPECT_THAT(Outcome(WithKeyspace(Unnamed(), {.name = "k", .local_quorums = true})),
              HasSubstr("need regions"));
  EXPECT_THAT(Outcome(WithKeyspace(Unnamed(), {.name = "k", .regions = {{"east", 3}}})),
              HasSubstr("no region"));
  EXPECT_EQ(Outcome(WithKeyspace(East(), {.name = "k", .n = 5})), "OK");
}

TEST(PlanRegions, AKeyspaceCreatedMeanwhileFitsBothLayouts) {
  const auto create = [](const Layout& base, const char* copies) {
    return Outcome(Apply({*Seen(*WithMembers(base, Joining("west", {W4}))), Seen(base).get()},
                         LayoutChange::Create{{.name = "k", .regions = *ParseCopies(copies)}}));
  };
  EXPECT_EQ(create(Shop(), "west=3"), "OK");
  EXPECT_EQ(create(Unnamed(), "default=3"), "OK");
  EXPECT_THAT(create(Shop(), "west=4"), HasSubstr("does not fit"));
  EXPECT_THAT(create(Unnamed(), "default=3,west=1"), HasSubstr("does not fit"));
}

TEST(PlanRegions, AStepIsEnoughIfTheMissingAreAQuorumOfNoGroup) {
  ReplicaSets sets(Seen(Shop()));
  for (const auto need : {ReplicaSets::Need::kReadAndWrite, ReplicaSets::Need::kRead}) {
    EXPECT_FALSE(sets.Enough({W2, W3}, {}, need));
    EXPECT_FALSE(sets.Enough({W2}, {W3}, need));
    EXPECT_TRUE(sets.Enough({E1, W1, N1}, {}, need));
    EXPECT_TRUE(sets.Enough({E1}, {W1, W2, W3}, need));
  }
}

TEST(PlanRegions, GoesBackIfAnyGroupWouldLoseItsMajority) {
  const Layout base = After(Shop(), Copying("carts", "west=0"));
  const auto strands = [&](const char* keyspace, const std::vector<NodeId>& given_up) {
    return Strands(*Seen(base), *Seen(*WithMembers(base, Copying(keyspace, "west=3"))), given_up);
  };
  EXPECT_FALSE(strands("carts", {W1}));
  EXPECT_TRUE(strands("carts", {W1, W2}));
  EXPECT_FALSE(strands("default", {W1, W2}));
  EXPECT_TRUE(strands("default", {W1, W2, W3}));
  EXPECT_THAT(PlanFor(GivenUp(Shop(), {E1, E2, E3}), Copying("carts", "west=0"), {E1, E2, E3}).obstacles,
              Contains(HasSubstr("too few replicas")));
}

TEST(PlanRegions, SaysWhatEachLossWouldStop) {
  Layout layout = *WithKeyspace(Shop(), {.name = "near", .regions = {{"east", 3}, {"west", 2}}});
  layout = *WithKeyspace(layout, {.name = "safe", .regions = {{"east", 2}, {"west", 2}, {"north", 1}}});
  EXPECT_THAT(WhatEachLossWouldStop(*Seen(layout)),
              ElementsAre("Losing east would stop keyspace 'default' (no copy elsewhere); keyspace 'near' "
                          "(no quorum left); keyspace 'carts' (only in regions without copies).",
                          "Losing west would stop no call in another region.",
                          "Losing north would stop no call in another region."));
}

TEST(PlanRegions, ALossIsCountedInEachGroup) {
  const auto losses = [](const Layout& layout, std::initializer_list<NodeId> nodes) {
    return PlanGiveUp({Seen(layout)}, nodes, UpBut(nodes)).value().loss.size();
  };
  EXPECT_EQ(losses(Shop(), {E1, W1, N1}), 0u);
  EXPECT_EQ(losses(Shop(), {W1, W2}), 1u);
  EXPECT_EQ(losses(GivenUp(Shop(), {W1, W2}), {E1}), 0u);
  const MemberChanges replace = {.replace = {{W1, {.node = W4, .region = "west"}}}};
  EXPECT_THAT(PlanFor(Shop(), replace, {W1, E1}).loss, IsEmpty());
  EXPECT_THAT(PlanFor(Shop(), replace, {W1, W2}).loss, ElementsAre(HasSubstr("'carts'")));
}

TEST(PlanRegions, ALostRegionIsDroppedAsAdvised) {
  const auto west = {W1, W2, W3};
  for (Layout layout : {GivenUp(Shop(), west), *TakenOver(Shop(), nullptr, {E1, E2, E3, N1}, 77)}) {
    EXPECT_THAT(Diagnose({Seen(layout)}, UpBut(west), false).advice.at(0).problem,
                HasSubstr("--copies '*:west=0'"));
    EXPECT_THAT(Outcome(WithMembers(layout, Copying("default", "west=1"))), HasSubstr("given up"));
    for (const MemberChanges& changes : {Copying("*", "west=0"), MemberChanges{.remove = west}}) {
      const Plan plan = PlanFor(layout, changes, west);
      EXPECT_THAT(plan.obstacles, IsEmpty());
      EXPECT_THAT(plan.loss, IsEmpty());
      EXPECT_THAT(plan.warnings, testing::Each(HasSubstr("remove it with the next plan")));
      layout = After(layout, changes);
    }
    EXPECT_THAT(layout.regions, ElementsAre("east", "north"));
  }
}

TEST(PlanRegions, NoKeyspaceIsCreatedInALostRegionAlone) {
  const Layout layout = GivenUp(Shop(), {E1, E2, E3});
  EXPECT_THAT(Outcome(WithKeyspace(layout, {.name = "new"})),
              HasSubstr("east=3, but all members there are given up"));
  EXPECT_EQ(Outcome(WithKeyspace(layout, {.name = "new", .regions = {{"west", 3}}})), "OK");
}

TEST(PlanRegions, ACopyInALostRegionIsNoSecondReplica) {
  const Layout layout = *WithKeyspace(Shop(), {.name = "pair", .regions = {{"east", 1}, {"west", 3}}});
  EXPECT_EQ(NoOtherReplica(*Seen(GivenUp(layout, {W1, W2})), E1), "");
  EXPECT_THAT(NoOtherReplica(*Seen(GivenUp(layout, {W1, W2, W3})), E1), HasSubstr("'pair'"));
}

TEST(PlanRegions, ASingleCopyHoldsUpRebuildsOnlyInItsRegion) {
  const auto view = Seen(*WithKeyspace(Shop(), {.name = "cache", .regions = {{"west", 1}}}));
  EXPECT_THAT(NoOtherReplica(*view, W1), HasSubstr("'cache'"));
  EXPECT_EQ(NoOtherReplica(*view, E1), "");
}

}  // namespace
}  // namespace gyre::sites
