// A member whose heartbeats arrive is not treated as lost, although the node that is asked cannot reach it.
#include "server/core/membership/cluster_statistics.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "ring/features.h"
#include "server/core/layout/losses.h"

namespace gyre {
namespace {

using testing::ElementsAre;
using testing::HasSubstr;

struct CutLinks : testing::Test {
  static constexpr Sight kOnlyHeard = {.suspected = false};
  CutLinks() {
    for (const NodeId node : {a, b, c}) {
      known[node].facts.version = FirstVersionAt(kOwnLevel);
      sights[node] = {.up = true, .suspected = false};
    }
  }
  ClusterStatistics Seen() {
    return StatisticsFrom(layouts, known, {}, [&](NodeId node) { return sights[node]; });
  }
  std::vector<std::string_view> Advised() {
    std::vector<std::string_view> kinds;
    for (const Advice& advice : Diagnose(layouts, Seen(), false).advice) kinds.push_back(NameOf(advice.kind));
    return kinds;
  }

  const NodeId a{1};
  const NodeId b{2};
  const NodeId c{3};
  Layouts layouts = {.view = *MakeView(FirstLayout({{a}, {b}, {c}}))};
  std::map<NodeId, NodeInfoValue> known;
  std::map<NodeId, Sight> sights;
};

TEST_F(CutLinks, AreNoReasonToGiveUp) {
  sights[c] = kOnlyHeard;
  known[a].facts.cut_from = {c};
  EXPECT_THAT(Advised(), ElementsAre("restore-link"));
  EXPECT_THAT(PlanGiveUp(layouts, {c}, Seen()).status().ToString(), HasSubstr("0003 runs"));
  EXPECT_THAT(MakePlan(*layouts.view, {.remove = {c}}, Seen())->obstacles_by_force,
              ElementsAre(HasSubstr("0003 runs")));
  sights[c] = {};
  EXPECT_THAT(Advised(), ElementsAre("give-up"));
  EXPECT_TRUE(PlanGiveUp(layouts, {c}, Seen()).ok());
}

TEST_F(CutLinks, AreNoReasonToTakeOver) {
  sights[b] = {};
  sights[c] = kOnlyHeard;
  EXPECT_THAT(Advised(), ElementsAre());
  EXPECT_THAT(PlanTakeOver(layouts, {a}, Seen()).status().ToString(), HasSubstr("0003 runs"));
  EXPECT_THAT(PlanGiveUp(layouts, {b}, Seen()).status().ToString(), HasSubstr("0003 runs"));
  sights[c] = {};
  EXPECT_THAT(Advised(), ElementsAre("take-over"));
}

TEST_F(CutLinks, AreNamedOnceByANodeThatReachesBothEnds) {
  known[b].facts.cut_from = {c};
  known[c].facts.cut_from = {b};
  EXPECT_THAT(Diagnose(layouts, Seen(), false).advice.at(0).problem,
              HasSubstr("no link between node 0000000000000002 and node 0000000000000003. "));
}

TEST_F(CutLinks, ANodeThatHasLeftLivesWhileItIsHeard) {
  const NodeId left{4};
  known[left].id = left;
  sights[left] = {.suspected = false, .silent_for = Seconds(1)};
  EXPECT_TRUE(IsAlive(Seen(), left));
  sights[left].silent_for = Seconds(3);
  EXPECT_FALSE(IsAlive(Seen(), left));
}

}  // namespace
}  // namespace gyre
