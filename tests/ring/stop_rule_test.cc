// The rule for stops, with regions and in a large cluster. cli_can_restart_test.cc has the plain cases.
#include "ring/stop_rule.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

namespace gyre {
namespace {

class StopRuleTest : public testing::Test {
 protected:
  void Add(int count, const std::string& region, const std::string& zone = "") {
    for (int i = 0; i < count; ++i) {
      Member member = {.id = NodeId{members.size() + 1}, .zone = zone, .weight = 1, .region = region};
      for (char c = 'a'; c < 'q'; ++c) member.tokens.push_back(TokenOf(ToString(member.id) + c));
      std::ranges::sort(member.tokens);
      fitness[member.id] = {};
      members.push_back(std::move(member));
    }
  }
  std::string Why(const std::set<NodeId>& stopping, const Copies& copies) const {
    const Ring ring = Ring::Build(members).value();
    const auto why = ObstaclesToStop(stopping, {{"carts", Replication(ring, copies)}}, fitness, "replicas");
    return why.empty() ? "" : why.front();
  }

  std::vector<Member> members;
  ClusterFitness fitness;
};

TEST_F(StopRuleTest, OnlyTheOwnGroupsAreJudged) {
  Add(3, "east");
  Add(3, "west");
  Add(1, "north");
  const Copies local(3, {{"east", 3}, {"west", 3}}, true);
  const Copies global(3, {{"east", 3}, {"west", 3}}, false);
  fitness[NodeId{4}] = fitness[NodeId{5}] = {.unfit = "is down", .hints_for = {{NodeId{2}, 9}}};
  fitness[NodeId{3}].cut_from = {NodeId{6}};
  EXPECT_EQ(Why({NodeId{1}}, local), "");
  EXPECT_EQ(Why({NodeId{1}}, Copies(3, {{"east", 3}})), "");
  EXPECT_EQ(Why({NodeId{7}}, global), "");
  EXPECT_THAT(Why({NodeId{1}}, global),
              testing::HasSubstr("needs 4 of its 6 replicas, and some keys would have 1"));
  EXPECT_THAT(Why({NodeId{1}, NodeId{6}}, local), testing::HasSubstr("needs 2 of its 3 replicas in west"));
  fitness[NodeId{3}].hints_for = {{NodeId{2}, 5}};
  EXPECT_EQ(Why({NodeId{1}}, local),
            "keyspace \"carts\" needs 2 of its 3 replicas in east, and some keys would have 1; node "
            "0000000000000002 lacks 5 hints that others hold for it");
}

TEST_F(StopRuleTest, AmongThreeHundredAWholeZoneMayGoAndTheReasonStaysShort) {
  for (const char* zone : {"a", "b", "c"}) Add(100, "", zone);
  for (uint64_t id = 1; id < 100; ++id) fitness.erase(NodeId{id});
  EXPECT_EQ(Why({NodeId{100}}, Copies(3)), "");
  EXPECT_THAT(Why({NodeId{101}}, Copies(3)),
              testing::EndsWith("0000000000000008 is down; 91 more are unfit"));
}

}  // namespace
}  // namespace gyre
