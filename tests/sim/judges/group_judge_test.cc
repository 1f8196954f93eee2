// What the judge of groups demands of a read, and what it does not.
#include <gtest/gtest.h>

#include "tests/sim/judges/groups.h"
#include "tests/sim/regions/region_layout.h"

namespace gyre::sim {
namespace {

std::shared_ptr<const View> ViewOfThreeSites(std::vector<RegionCopies> copies, bool local_quorums) {
  return *MakeView(
      RegionLayout({{"east", 3}, {"west", 3}, {"north", 1}},
                   {{.name = "carts", .regions = std::move(copies), .local_quorums = local_quorums}}));
}

GroupCall CallIn(const char* region, int second, ReplicaCount::How how = ReplicaCount::How::kQuorum) {
  return {2, region, {how}, Instant(Seconds(second))};
}

TEST(GroupsJudge, ALocalReadMeetsOnlyTheWritesOfItsGroup) {
  Groups groups;
  groups.Note(NodeId{1}, {ViewOfThreeSites({{"east", 3}, {"west", 3}}, true)}, Instant(Seconds(9)));
  EXPECT_TRUE(groups.Meet(CallIn("west", 1), CallIn("west", 2)));
  EXPECT_TRUE(groups.Meet(CallIn("east", 1), CallIn("north", 2)));
  EXPECT_FALSE(groups.Meet(CallIn("west", 1), CallIn("north", 2)));
  EXPECT_FALSE(groups.Meet(CallIn("west", 1), CallIn("west", 2, ReplicaCount::How::kOne)));
  EXPECT_FALSE(groups.Meet(CallIn("west", 1), CallIn("west", 2), /*worthless=*/1));
}

TEST(GroupsJudge, AGlobalReadMeetsAllWritesOnceTheLocalGroupsHaveRetired) {
  const auto local = ViewOfThreeSites({{"east", 3}, {"west", 3}}, true);
  const auto global = ViewOfThreeSites({{"east", 3}, {"west", 3}}, false);
  Groups groups;
  groups.Note(NodeId{1}, {global, local}, Instant(Seconds(2)));
  groups.Note(NodeId{1}, {global}, Instant(Seconds(5)));
  groups.Note(NodeId{1}, {global}, Instant(Seconds(9)));
  EXPECT_TRUE(groups.Meet(CallIn("west", 1), CallIn("west", 4)));
  EXPECT_FALSE(groups.Meet(CallIn("west", 1), CallIn("east", 4)));
  EXPECT_TRUE(groups.Meet(CallIn("west", 1), CallIn("east", 6)));
  EXPECT_EQ(groups.Answers(CallIn("west", 4)), 2);
  EXPECT_EQ(groups.Answers(CallIn("west", 6)), 4);
}

}  // namespace
}  // namespace gyre::sim
