// Which gaps between ticks count as pauses, and for how long.
#include "server/entry/pause_meter.h"

#include <gtest/gtest.h>

namespace gyre {
namespace {

struct PauseMeterTest : testing::Test {
  void Tick(size_t times, Duration apart = PauseMeter::kTickEvery) {
    for (size_t i = 0; i < times; ++i) meter.Tick(now = now + apart);
  }
  int64_t recent_ms() const { return meter.Recent(now).count() / 1000; }

  PauseMeter meter;
  Instant now{Seconds(1000)};
};

TEST_F(PauseMeterTest, LateTicksAreNoPause) {
  EXPECT_EQ(recent_ms(), 0);
  Tick(30, Millis(200));
  EXPECT_EQ(recent_ms(), 0);
}

TEST_F(PauseMeterTest, APauseCountsBeforeItsTickAndForTenTicks) {
  Tick(1);
  now = now + Seconds(3);
  EXPECT_EQ(recent_ms(), 3000);
  Tick(1, Duration());
  Tick(PauseMeter::kTicksRemembered - 1);
  EXPECT_EQ(recent_ms(), 3000);
  Tick(1);
  EXPECT_EQ(recent_ms(), 0);
}

TEST_F(PauseMeterTest, PausesAddUpWithinABound) {
  Tick(3, Seconds(1));
  EXPECT_EQ(recent_ms(), 2000);
  Tick(100, Seconds(1));
  EXPECT_EQ(recent_ms(), 10'000);
}

}  // namespace
}  // namespace gyre
