// When a replica says that it may have missed writes.
#include "server/core/replica/expected_hints.h"

#include <gtest/gtest.h>

#include "tests/server/core/turns.h"

namespace gyre {
namespace {

struct ExpectedHintsTest : testing::Test, TurnOfA {
  Turn Now() { return {{.steady = time, .wall_ms = 1}, kA, layouts, up, out, laggards, links, conditions}; }
  bool any() const { return expected.any(time); }

  // Each second, all members but `silent` send a heartbeat.
  void Beat(int seconds, NodeId owing = {}, NodeId silent = {}) {
    for (int i = 0; i < seconds; ++i) {
      time = time + Seconds(1);
      expected.OnTick(time);
      for (const Member& member : view->layout.members) {
        if (member.id != kA && member.id != silent)
          expected.OnHeartbeat(Now(), member.id, member.id == owing);
      }
    }
  }

  ExpectedHints expected;
  Instant time{Seconds(100)};
};

TEST_F(ExpectedHintsTest, LastsUntilTenSecondsAfterTheLastHint) {
  expected.OnPeerUp(Now());
  Beat(60, /*owing=*/kB);
  Beat(9);
  EXPECT_TRUE(any());
  Beat(1);
  EXPECT_FALSE(any());
}

TEST_F(ExpectedHintsTest, AMemberMayHoldHintsUntilItIsHeard) {
  expected.OnPeerUp(Now());
  Beat(1, {}, /*silent=*/kC);
  EXPECT_TRUE(any());
  Beat(1);
  EXPECT_FALSE(any());
}

TEST_F(ExpectedHintsTest, AMemberThatStaysDownIsNotAwaited) {
  expected.OnPeerUp(Now());
  Beat(3, {}, /*silent=*/kC);
  EXPECT_FALSE(any());
}

TEST_F(ExpectedHintsTest, HintsCountOnlyAfterAnOutage) {
  expected.OnPeerUp(Now());
  Beat(20);
  Beat(5, /*owing=*/kB);
  EXPECT_FALSE(any());
}

TEST_F(ExpectedHintsTest, LinksMayReturnForThreeSecondsAfterAPause) {
  Beat(1);
  EXPECT_FALSE(expected.IsReconnecting(time));
  time = time + Seconds(3);
  Beat(3);
  EXPECT_TRUE(expected.IsReconnecting(time));
  Beat(1);
  EXPECT_FALSE(expected.IsReconnecting(time));
}

TEST_F(ExpectedHintsTest, APauseIsAnOutage) {
  Beat(1);
  time = time + Seconds(3);
  EXPECT_TRUE(any()) << "before the first tick";
  Beat(30, /*owing=*/kB);
  EXPECT_TRUE(any());
  Beat(10);
  EXPECT_FALSE(any());
}

}  // namespace
}  // namespace gyre
