// Which time a node goes by when it starts in a region that is cut off.
#include "tests/server/core/driven_node.h"

namespace gyre {
namespace {

// A, B and C are the east. The four members of the west are not heard.
struct BorrowedClock : NodeTest {
  void SetUp() override {
    std::vector<FirstMember> members(7);
    for (size_t i = 0; i < members.size(); ++i) members[i] = {.id = NodeId{i + 1}, .region = "east"};
    Layout layout = FirstLayout(members);
    layout.regions.emplace_back("west");
    for (Member& member : layout.members) member.region = member.id <= kC ? "east" : "west";
    Restart(std::nullopt, MakeView(std::move(layout)).value());
  }
  void Hear(NodeId from, peer::ClockSample state, Duration age = {}) {
    state.steady = now.steady;
    state.echo = now.steady - age;
    node->Step(now, FromPeer{from, {1}, {++op, peer::Heartbeat{.clock = state}}}, out);
    Tick();
    Settle();
  }
  static peer::ClockSample Lends(uint64_t least_ms, uint64_t most_ms) {
    return {.wall_ms = kWallMs, .checked_least_ms = least_ms, .checked_most_ms = most_ms};
  }
  bool checked() const { return node->clock().checked(); }

  OpId op = 0;
};

TEST_F(BorrowedClock, ARegionWhoseClocksAgreeHasNotCheckedTheTime) {
  Hear(kB, {.wall_ms = kWallMs});
  Hear(kC, {.wall_ms = kWallMs});
  EXPECT_FALSE(checked());
}

TEST_F(BorrowedClock, ItIsWidenedByTheAgeOfTheMessageAndLentOn) {
  Hear(kB, Lends(kWallMs - 30, kWallMs + 40), Millis(7));
  ASSERT_TRUE(checked());
  now.wall_ms += 2000;
  TickAfter(Seconds(2));
  EXPECT_EQ(clock_said.checked_least_ms, now.wall_ms - 30);
  EXPECT_EQ(clock_said.checked_most_ms, now.wall_ms + 47);
}

TEST_F(BorrowedClock, TheOwnClockMustBeWithinTheDriftOfBothBounds) {
  Hear(kB, Lends(kWallMs - 501, kWallMs));
  Hear(kB, Lends(kWallMs, kWallMs + 501));
  Hear(kB, Lends(kWallMs, kWallMs), Millis(501));
  EXPECT_FALSE(checked());
  Hear(kB, Lends(kWallMs - 500, kWallMs + 500));
  EXPECT_TRUE(checked());
}

TEST_F(BorrowedClock, AMajorityThatContradictsItEndsIt) {
  Hear(kB, Lends(kWallMs, kWallMs));
  ASSERT_TRUE(checked());
  for (uint64_t west = 4; west <= 7; ++west) Hear(NodeId{west}, {.wall_ms = kWallMs - west * 60'000});
  EXPECT_FALSE(checked());
}

TEST_F(BorrowedClock, AClusterWithoutRegionsLendsNone) {
  Restart(std::nullopt);
  Hear(kB, {.wall_ms = kWallMs});
  ASSERT_TRUE(checked());
  now.wall_ms += 2000;
  TickAfter(Seconds(2));
  EXPECT_EQ(clock_said.wall_ms, now.wall_ms);
  EXPECT_EQ(clock_said.checked_least_ms, 0u);
}

}  // namespace
}  // namespace gyre
