// What follows from the answers of nodes: copies that are left, whom to ask, and the hour of all together.
#include "client/console/survey.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

namespace gyre {
namespace {

using testing::ElementsAre;

constexpr uint64_t kNoon = 43'200'000;

// Each with one token, evenly spread. REQUIRES: a power of two.
v1::ClusterStatusReply StatusOf(uint64_t nodes) {
  v1::ClusterStatusReply status;
  status.mutable_topology()->set_layout_digest(std::to_string(nodes));
  for (uint64_t i = 0; i < nodes; ++i) {
    v1::Node& node = *status.mutable_topology()->add_nodes();
    node.set_id(ToString(NodeId{i + 1}));
    node.set_address("host:" + std::to_string(i + 1));
    node.add_tokens(i * (UINT64_MAX / nodes + 1));
    status.add_shares();
  }
  return status;
}

v1::NodeStatsReply StatsWith(const std::vector<History::Point>& points) {
  History history;
  for (size_t i = 0; i < points.size(); ++i) history.Append(kNoon + i * History::kStepMs, points[i]);
  v1::NodeStatsReply stats;
  *stats.mutable_history() = history.Between(0);
  return stats;
}

TEST(Survey, CountsTheCopiesThatAreLeft) {
  v1::ClusterStatusReply status = StatusOf(8);
  for (const int down : {2, 3}) status.mutable_topology()->mutable_nodes(down)->set_state(v1::Node::DOWN);
  Survey survey;
  ASSERT_TRUE(survey.TakeStatus(status, /*brief=*/false, 1));
  const auto up = [](const v1::Node& node) { return node.state() == v1::Node::UP; };
  EXPECT_THAT(survey.CopiesLeft(Copies(3), up), ElementsAre(0, .25, .25, .5));
  EXPECT_THAT(survey.CopiesLeft(Copies(1), up), ElementsAre(.25, .75));
}

TEST(Survey, AsksAllInTurnAndWantsTheTokensOfANewLayout) {
  Survey survey;
  ASSERT_TRUE(survey.TakeStatus(StatusOf(64), /*brief=*/false, 1000));
  for (int64_t now = 1000; now <= 4000; now += 1000) {
    for (const v1::Node& node : survey.NextToAsk(now)) survey.reports[node.id()].asked_ms = now;
    EXPECT_EQ(survey.reports.size(), now / 1000 * Survey::kNodesPerRound);
  }
  EXPECT_TRUE(survey.BriefWillDo(30'999));
  EXPECT_FALSE(survey.BriefWillDo(31'000));
  EXPECT_FALSE(survey.TakeStatus(StatusOf(32), /*brief=*/true, 5000));
  EXPECT_TRUE(survey.TakeStatus(StatusOf(32), /*brief=*/false, 5000));
  EXPECT_EQ(survey.reports.size(), 32U);
}

TEST(Survey, CombinesHistoriesAsFarAsAllHaveTold) {
  Survey survey;
  ASSERT_TRUE(survey.TakeStatus(StatusOf(2), /*brief=*/false, 1));
  survey.TakeStats(ToString(NodeId{1}),
                   StatsWith({{{"calls", 1}, {"least/free", 5}, {"most/busy", 3}}, {{"calls", 9}}}), 1);
  survey.TakeStats(ToString(NodeId{2}), StatsWith({{{"calls", 2}, {"least/free", 7}, {"most/busy", 4}}}), 1);
  EXPECT_EQ(
      survey.HistoryOfAll().DebugString(),
      StatsWith({{{"calls", 3}, {"least/free", 5}, {"most/busy", 4}, {"nodes", 2}}}).history().DebugString());
}

TEST(History, KeepsAnHourAndFollowsAClockThatIsSetBack) {
  History history;
  for (uint64_t i = 1; i <= 400; ++i) history.Append(i * History::kStepMs, {});
  EXPECT_EQ(history.Between(0).at_ms_size(), 360);
  history.Append(420'000, {{"calls", 1}});
  EXPECT_THAT(history.Between(0).at_ms(), ElementsAre(410'000, 420'000));
  EXPECT_THAT(history.Between(0).series(0).values(), ElementsAre(0, 1));
}

}  // namespace
}  // namespace gyre
