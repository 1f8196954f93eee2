// What this node makes of the clocks of the others.
#include "server/core/heartbeat/peer_clocks.h"

#include <gtest/gtest.h>

#include "tests/server/core/turns.h"

namespace gyre {
namespace {

constexpr int64_t kDayMs = int64_t{24} * 3600 * 1000;
constexpr NodeId kNoMember{99};

struct PeerClocksTest : testing::Test {
  uint64_t true_ms = 1'700'000'000'000;
  Now now = {.steady = Instant(Seconds(100)), .wall_ms = true_ms};
  std::vector<NodeId> members = {kA, kB, kC};
  PeerClocks clocks;
  AgreedClock clock = {.drift_ms = 500};

  void Pass(Duration time) {
    now.steady = now.steady + time;
    now.wall_ms += static_cast<uint64_t>(time.count() / 1000);
    true_ms += static_cast<uint64_t>(time.count() / 1000);
  }
  // A message that was sent `age` ago, by a node whose clock is so far ahead of the true time.
  void Hear(NodeId node, int64_t ahead_ms, Duration age = {}) {
    clocks.Heard(now, node,
                 {.wall_ms = true_ms + static_cast<uint64_t>(ahead_ms - age.count() / 1000),
                  .steady = Instant(Seconds(1)),
                  .echo = now.steady - age});
    clocks.Agree(now, kA, members, clock);
  }
  int64_t OffsetMs() const { return clocks.OffsetMs(now, members); }
  int64_t ErrorMs() const { return static_cast<int64_t>(clock.Ms(now) - true_ms); }
};

TEST_F(PeerClocksTest, AloneItIsRight) {
  members = {kA};
  clocks.Agree(now, kA, members, clock);
  EXPECT_TRUE(clock.checked());
  EXPECT_EQ(OffsetMs(), 0);
}

TEST_F(PeerClocksTest, OfThreeTheOneThatDiffersIsOff) {
  now.wall_ms += kDayMs;
  Hear(kB, 3);
  Hear(kC, -3);
  EXPECT_EQ(OffsetMs(), kDayMs - 3);
  EXPECT_EQ(ErrorMs(), 3);
}

TEST_F(PeerClocksTest, AnotherNodesClockDoesNotMakeThisOneWrong) {
  Hear(kB, kDayMs);
  Hear(kC, -5);
  EXPECT_EQ(OffsetMs(), 0);
  EXPECT_EQ(ErrorMs(), 0);
}

TEST_F(PeerClocksTest, OfTwoThatDifferNeitherIsCheckedAndTheOneThatIsAheadIsOff) {
  Hear(kB, kDayMs);
  EXPECT_EQ(OffsetMs(), 0);
  Hear(kB, -7000);
  EXPECT_EQ(OffsetMs(), 7000);
  EXPECT_FALSE(clock.checked());
  EXPECT_EQ(ErrorMs(), -7000);
  EXPECT_EQ(clock.StartOfTtlMs(now), true_ms);
}

TEST_F(PeerClocksTest, TwoOfFiveThatAgreeAreNoMajority) {
  members.insert(members.end(), {NodeId{4}, NodeId{5}});
  Hear(kB, 0);
  EXPECT_FALSE(clock.checked());
  Hear(kC, 0);
  EXPECT_TRUE(clock.checked());
}

TEST_F(PeerClocksTest, ACheckedClockGoesOnWithoutTheOthers) {
  Hear(kB, 0);
  Pass(Seconds(3600));
  now.wall_ms += kDayMs;
  clocks.Agree(now, kA, members, clock);
  EXPECT_EQ(ErrorMs(), 0);
}

TEST_F(PeerClocksTest, MessagesThatWaitedDuringAPauseDoNotSetTheTimeBack) {
  Hear(kB, 0);
  Pass(Seconds(8));
  Hear(kB, 0, Seconds(7));
  Hear(kC, 0, Seconds(7));
  EXPECT_EQ(ErrorMs(), 0);
  EXPECT_EQ(OffsetMs(), 0);
}

TEST_F(PeerClocksTest, AfterBothOwnClocksStoodStillEvenOldMessagesEndTheCheck) {
  Hear(kB, 0);
  true_ms += 60'000;
  Hear(kB, 0, Seconds(50));
  Hear(kC, 0, Seconds(50));
  EXPECT_FALSE(clock.checked());
}

TEST_F(PeerClocksTest, PeersConfirmOnlyAStepThatCorrectsAWrongClock) {
  members = {kA, kB};
  Hear(kB, kDayMs);
  EXPECT_TRUE(clocks.ConfirmStep(now, kDayMs, members, clock));
  EXPECT_FALSE(clocks.ConfirmStep(now, 2 * kDayMs, members, clock));
  Hear(kB, 0);
  Hear(kB, kDayMs);  // Both clocks have stepped, and B has restarted.
  EXPECT_FALSE(clocks.ConfirmStep(now, kDayMs, members, clock));
}

TEST_F(PeerClocksTest, TheEchoLeavesOutHowLongItWasHeld) {
  EXPECT_TRUE(clocks.Heard(now, kB, {.wall_ms = true_ms, .steady = Instant(Seconds(7))}));
  Pass(Millis(300));
  peer::ClockSample state;
  clocks.Stamp(now, kB, state);
  EXPECT_EQ(state.echo, Instant(Millis(7300)));
  EXPECT_FALSE(
      clocks.Heard(now, kB, {.wall_ms = true_ms, .steady = Instant(Seconds(8)), .echo = state.steady}));
}

TEST_F(PeerClocksTest, AMessageWithoutAnEchoIsAnsweredAndChecksNoClock) {
  EXPECT_TRUE(clocks.Heard(now, kB, {.wall_ms = true_ms}));
  clocks.Agree(now, kA, members, clock);
  EXPECT_FALSE(clock.checked());
}

TEST_F(PeerClocksTest, StrangersAndClocksOfLongAgoDoNotCount) {
  Hear(kNoMember, -9000);
  EXPECT_EQ(OffsetMs(), 0);
  Hear(kB, -9000);
  Pass(Seconds(11));
  EXPECT_EQ(OffsetMs(), 0);
}

}  // namespace
}  // namespace gyre
