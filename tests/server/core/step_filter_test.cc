// Which steps of its wall clock a node follows, and when.
#include "server/core/base/step_filter.h"

#include <gtest/gtest.h>

namespace gyre {
namespace {

struct StepFilterTest : testing::Test {
  static constexpr int64_t kHourMs = 3'600'000;
  static constexpr int64_t kStartMs = 1'700'000'000'000;
  StepFilter filter;

  void SetUp() override { ASSERT_EQ(Believed(0, 0), 0); }
  // The wall clock is `ahead_ms` at that second. Returns how far the node's time is ahead.
  int64_t Believed(int64_t second, int64_t ahead_ms, int64_t slept_ms = 0) {
    const int64_t true_ms = kStartMs + 1000 * second + slept_ms;
    const Now reading = {Instant(Seconds(500 + second)), static_cast<uint64_t>(true_ms + ahead_ms), slept_ms};
    filter.Observe(reading);
    return static_cast<int64_t>(filter.Filtered(reading).wall_ms) - true_ms;
  }
};

TEST_F(StepFilterTest, ShortStepsDoNotAddUp) {
  for (int64_t second = 100; second < 300; second += 32) {
    EXPECT_EQ(Believed(second, kHourMs), 0);
    EXPECT_EQ(Believed(second + 30, kHourMs), 0);
    EXPECT_EQ(filter.step_ms(), kHourMs);
    EXPECT_EQ(Believed(second + 31, 0), 0);
    EXPECT_EQ(filter.step_ms(), 0);
  }
}

TEST_F(StepFilterTest, ALastingStepIsFollowed) {
  EXPECT_EQ(Believed(1, -kHourMs), 0);
  EXPECT_EQ(Believed(35, -kHourMs), 0);
  EXPECT_EQ(Believed(36, -kHourMs), -kHourMs);
}

TEST_F(StepFilterTest, ASecondStepHasToLastByItself) {
  EXPECT_EQ(Believed(1, 5000), 0);
  EXPECT_EQ(Believed(35, kHourMs), 0);
  EXPECT_EQ(Believed(60, kHourMs), 0);
}

TEST_F(StepFilterTest, SmallCorrectionsAndASuspendAreNoSteps) {
  EXPECT_EQ(Believed(1, 80), 80);
  EXPECT_EQ(Believed(2, 0, 8 * kHourMs), 0);
  EXPECT_EQ(filter.step_ms(), 0);
}

}  // namespace
}  // namespace gyre
