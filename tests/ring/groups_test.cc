// Regions on the ring: copies as text, holders, groups, and what differs between two placements.
#include <algorithm>
#include <gtest/gtest.h>

#include "ring/balance/allocator.h"
#include "ring/regions.h"
#include "ring/ring_diff.h"

namespace gyre {
namespace {

// Ids below 20 are in the east, those below 30 in the west, and the others in the north.
Ring RingInRegions(std::initializer_list<uint64_t> ids) {
  std::vector<Member> members;
  for (const uint64_t id : ids) {
    members.push_back({.id = NodeId{id},
                       .zone = std::to_string(id % 2),
                       .tokens = HashedTokens(NodeId{id}, 8),
                       .region = id < 20   ? "east"
                                 : id < 30 ? "west"
                                           : "north"});
  }
  return *Ring::Build(std::move(members));
}
Replication Global(const Ring& ring, const char* copies) { return {ring, Copies(0, *ParseCopies(copies))}; }
Replication Local(const Ring& ring, const char* copies) {
  return {ring, Copies(0, *ParseCopies(copies), true)};
}

TEST(Regions, CopiesAreReadAndPrinted) {
  EXPECT_EQ(CopiesText(*ParseCopies("us-west_2=8,east=4")), "us-west_2=8,east=4");
  EXPECT_TRUE(ParseCopies("west=0", /*least=*/0).ok());
  for (const char* wrong :
       {"", "3", "east", "east=", "=3", "east=3,", "east=0", "east=-1", "east=9", "east=3x", "East=3", "1a=3",
        "a=1, b=1", "a=1,a=2", "a=8,b=5", "a=99999999999", "a=1,b=1,c=1,d=1,e=1,f=1,g=1,h=1,i=1"})
    EXPECT_TRUE(absl::IsInvalidArgument(ParseCopies(wrong).status())) << wrong;
  EXPECT_TRUE(CheckRegionName(std::string(32, 'a')).ok());
  EXPECT_FALSE(CheckRegionName(std::string(33, 'a')).ok());
}

TEST(Regions, CopiesDifferByPlaceHomeAndKind) {
  const Copies both(3, {{"east", 3}, {"west", 3}});
  EXPECT_NE(Copies(3, {{"east", 3}}), Copies(3, {{"west", 3}}));
  EXPECT_NE(both, Copies(3, {{"west", 3}, {"east", 3}}));
  EXPECT_NE(both, Copies(3, {{"east", 3}, {"west", 3}}, true));
  EXPECT_EQ(Copies(3), Copies(3, {{"default", 3}}));
}

// An SDK knows only the members of its own region.
TEST(Regions, EachPlacesKeysAsIfItWereAlone) {
  const Ring all = RingInRegions({11, 12, 13, 14, 21, 22, 23, 24, 25, 31});
  const Ring west = RingInRegions({21, 22, 23, 24, 25});
  EXPECT_TRUE(DiffRings(Local(all, "east=2,west=3").GroupOf("west"), {west, 3}).empty());
  EXPECT_EQ(all.PreferencesIn("west", Token{7}).size(), 5u);
  EXPECT_TRUE(all.PreferencesIn("south", Token{7}).empty());
}

TEST(Regions, ACallCountsInItsOwnGroupOrInTheHome) {
  const Ring ring = RingInRegions({11, 12, 13, 21, 22, 31});
  const Replication local = Local(ring, "west=2,east=3");
  EXPECT_EQ(local.SlotsOfGroup("west"), 0b00011u);
  EXPECT_EQ(local.SlotsOfGroup("east"), 0b11100u);
  EXPECT_EQ(local.SlotsOfGroup("north"), 0b00011u);
  EXPECT_EQ(local.CopiesIn("north"), 0u);
  EXPECT_EQ(local.GroupOf("unknown").home(), "west");
  EXPECT_EQ(local.Groups(), (std::vector{Global(ring, "west=2"), Global(ring, "east=3")}));
  EXPECT_EQ(Global(ring, "west=2,east=3").SlotsOfGroup("east"), 0b11111u);
  EXPECT_EQ(local.Shares().back(), (Share{.owned = kAllPositions, .replicated = 0}));
}

TEST(Regions, SomeGroupIsNotEveryGroup) {
  constexpr auto kNeed = Replication::Need::kWrite;
  const Ring ring = RingInRegions({11, 12, 13, 21, 22, 23});
  const Replication local = Local(ring, "east=3,west=3");
  const Replication global = Global(ring, "east=3,west=3");
  for (unsigned set = 0; set < 64; ++set) {
    std::vector<NodeId> nodes;
    std::vector<bool> counts;
    for (size_t i = 0; i < 6; ++i) {
      counts.push_back((set >> i & 1) != 0);
      if (counts.back()) nodes.push_back(ring.members()[i].id);
    }
    const bool east = std::count(counts.begin(), counts.begin() + 3, true) >= 2;
    const bool west = std::count(counts.begin() + 3, counts.end(), true) >= 2;
    EXPECT_EQ(local.IsQuorumOfSomeGroup(kNeed, nodes), east || west) << set;
    EXPECT_EQ(local.IsQuorumOfEveryGroup(kNeed, nodes), east && west) << set;
    EXPECT_EQ(local.WithoutQuorum(kNeed, counts) == 0, east && west) << set;
    EXPECT_EQ(global.IsQuorumOfSomeGroup(kNeed, nodes), nodes.size() >= 4) << set;
  }
  EXPECT_EQ(local.MeetingEvery(kNeed), 5u);
  EXPECT_FALSE(local.ReadsMeetWrites());
  EXPECT_TRUE(local.GroupOf("west").ReadsMeetWrites());
}

TEST(Regions, OddCopiesFromTheWireAreCut) {
  const Ring ring = RingInRegions({11, 12, 13, 21});
  EXPECT_EQ(Replication(ring, Copies(0, {{"south", 3}, {"west", -1}, {"east", 0}})).copies(), 1u);
  EXPECT_EQ(
      Replication(ring, Copies(0, std::vector<RegionCopies>(20, {"east", 3}))).HoldersOf(Token{1}).size(),
      Ring::kPreferencesMax);
  EXPECT_EQ(Replication(ring, 0).copies(), 1u);
}

TEST(Regions, ANewcomerNeverSucceedsANodeOfAnotherRegion) {
  const Ring ring = RingInRegions({11, 21});
  const auto changes = DiffRings(Global(ring, "east=1"), Global(ring, "west=1"));
  ASSERT_EQ(changes.size(), 1u);
  EXPECT_EQ(changes[0].replacements, (std::vector<Replacement>{{NodeId{11}, {}}, {{}, NodeId{21}}}));
}

}  // namespace
}  // namespace gyre
