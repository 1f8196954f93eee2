// Replica ranges cover the ring exactly once, are right everywhere, and are as long as they can be.
#include "ring/replication.h"

#include <algorithm>
#include <gtest/gtest.h>
#include <vector>

#include "tests/ring/rings.h"

namespace gyre {
namespace {

std::vector<MemberIndex> SetAt(const Ring& ring, Token token, size_t replicas) {
  const auto primaries = ring.PrimariesOfArc(ring.ArcOf(token), replicas);
  std::vector<MemberIndex> members(primaries.begin(), primaries.end());
  std::sort(members.begin(), members.end());
  return members;
}

void Check(const Ring& ring, size_t replicas) {
  const std::vector<ReplicaRange> ranges = Replication(ring, replicas).Ranges();
  ASSERT_FALSE(ranges.empty());
  Positions covered = 0;
  for (size_t i = 0; i < ranges.size(); ++i) {
    const ReplicaRange& next = ranges[(i + 1) % ranges.size()];
    ASSERT_EQ(ranges[i].end, next.begin) << "a gap or an overlap";
    if (i + 1 < ranges.size()) {
      ASSERT_LT(ranges[i].end, next.end);
    }
    if (ranges.size() > 1) {
      ASSERT_NE(ranges[i].members, next.members) << "not as long as it can be";
    }
    covered += ranges[i].width();
  }
  ASSERT_TRUE(covered == kAllPositions);
  for (const Token token : TellingTokens(ring)) {
    const auto found = std::ranges::find_if(ranges, [&](const ReplicaRange& r) { return r.Contains(token); });
    ASSERT_NE(found, ranges.end());
    ASSERT_EQ(found->members, SetAt(ring, token, replicas)) << ToString(token);
  }
}

TEST(ReplicaRanges, AreRightAndMaximal) {
  for (const size_t nodes : {1, 2, 3, 4, 9}) {
    for (const size_t zones : {0, 2, 3}) {
      const Ring ring = RingOf(HashedNodes(nodes, 12, zones));
      for (size_t replicas = 1; replicas <= 8; ++replicas) Check(ring, replicas);
    }
  }
}

TEST(ReplicaRanges, AreOneWhenAllNodesHoldEverything) {
  const std::vector<ReplicaRange> expected = {{kWholeRing, {0, 1, 2}}};
  for (const size_t replicas : {3, 4, 8}) {
    EXPECT_EQ(Replication(RingOf(HashedNodes(3, 12)), replicas).Ranges(), expected);
  }
  EXPECT_EQ(kWholeRing.begin, kWholeRing.end);
}

TEST(ReplicaRanges, MergeAcrossTheWrapAround) {
  const Ring ring = RingOf({Node(1, {100, 400}), Node(2, {200, 300})});
  const std::vector<ReplicaRange> expected = {{{Token{300}, Token{100}}, {0}},
                                              {{Token{100}, Token{300}}, {1}}};
  EXPECT_EQ(Replication(ring, 1).Ranges(), expected);
}

TEST(ReplicaRanges, IgnoreTheOrderOfPreference) {
  const Ring ring = RingOf({Node(1, {100}), Node(2, {200}), Node(3, {300})});
  const std::vector<ReplicaRange> expected = {{{Token{300}, Token{100}}, {0, 1}},
                                              {{Token{100}, Token{200}}, {1, 2}},
                                              {{Token{200}, Token{300}}, {0, 2}}};
  EXPECT_EQ(Replication(ring, 2).Ranges(), expected);
}

using enum Replication::Need;

// Each node ends a quarter of the ring, and with N = 2 shares it with the next.
constexpr uint64_t kQuarterOfRing = uint64_t{1} << 62;
Ring FourQuarters() {
  return RingOf({Node(1, {0}), Node(2, {kQuarterOfRing}), Node(3, {2 * kQuarterOfRing}),
                 Node(4, {3 * kQuarterOfRing})});
}

TEST(ReplicationPolicy, CountsPositionsByTheirHoldersThatAreLeft) {
  const Ring ring = FourQuarters();
  const Positions quarter = kQuarterOfRing;
  const Replication two(ring, 2, {ReplicaCount::How::kOne}, {ReplicaCount::How::kAll});
  EXPECT_TRUE((two.CopiesLeft({true, true, true, true}) == std::vector<Positions>{0, 0, 4 * quarter}));
  EXPECT_TRUE((two.CopiesLeft({false, false, true, true}) == std::vector{quarter, 2 * quarter, quarter}));
  EXPECT_TRUE((two.CopiesLeft({false, true, false, true}) == std::vector<Positions>{0, 4 * quarter, 0}));
  EXPECT_EQ(Replication(ring, 6).CopiesLeft({true, true, true, true}).size(), 5u);
  EXPECT_TRUE(two.WithoutQuorum(kRead, {false, false, true, true}) == quarter);
  EXPECT_TRUE(two.WithoutQuorum(kWrite, {false, false, true, true}) == 3 * quarter);
}

TEST(ReplicationPolicy, AQuorumIsOfTheHoldersThatThereAre) {
  const Ring ring = RingOf(HashedNodes(3, 12));
  const Replication five(ring, 5);
  EXPECT_EQ(five.copies(), 3u);
  const std::vector<NodeId> holders = five.NodesOf(five.HoldersOf(Token{0}));
  EXPECT_TRUE(five.IsQuorumOfSomeGroup(kWrite, std::span(holders).first(2)));
  EXPECT_FALSE(five.IsQuorumOfSomeGroup(kWrite, std::span(holders).first(1)));
  EXPECT_EQ(five.MeetingEvery(kWrite), 2u);
  EXPECT_TRUE(five.ReadsMeetWrites());
}

TEST(ReplicationPolicy, ACountAboveTheMembersIsNeverMet) {
  const Ring ring = RingOf(HashedNodes(3, 12));
  const Replication five(ring, 5, {ReplicaCount::How::kOne}, {ReplicaCount::How::kCount, 5});
  EXPECT_TRUE(five.WithoutQuorum(kWrite, {true, true, true}) == kAllPositions);
  EXPECT_EQ(five.MeetingEvery(kWrite), 0u);
  EXPECT_EQ(five.MeetingEvery(kRead), 3u);
}

TEST(ReplicationPolicy, ANodeHasTheRangesThatItHolds) {
  const Ring ring = FourQuarters();
  const std::vector<ReplicaRange> expected = {{{Token{3 * kQuarterOfRing}, Token{0}}, {0, 1}},
                                              {{Token{0}, Token{kQuarterOfRing}}, {1, 2}}};
  EXPECT_EQ(Replication(ring, 2).RangesOf(NodeId{2}), expected);
  EXPECT_TRUE(Replication(ring, 2).RangesOf(NodeId{9}).empty());
}

}  // namespace
}  // namespace gyre
