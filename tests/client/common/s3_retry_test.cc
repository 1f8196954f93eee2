// A failing S3 service is waited for, and one that has never answered is not.
#include <gtest/gtest.h>

#include "client/common/s3/retry.h"

namespace gyre::backup::s3 {
namespace {

TEST(S3Retry, PausesDoubleUpToALimitAndAreHalfRandom) {
  EXPECT_EQ(PauseAfter({.failed = 1, .answered = true}, {}, 0), absl::Milliseconds(50));
  EXPECT_EQ(PauseAfter({.failed = 1, .answered = true}, {}, 1), absl::Milliseconds(100));
  EXPECT_EQ(PauseAfter({.failed = 4, .answered = true}, {}, 1), absl::Milliseconds(800));
  EXPECT_EQ(PauseAfter({.failed = 5000, .answered = true}, {}, 1), absl::Seconds(10));
}

TEST(S3Retry, TheTimeCountsFromTheFirstFailure) {
  EXPECT_TRUE(PauseAfter(
      {.failed = 9, .elapsed = absl::Hours(1), .failing = absl::Seconds(89), .answered = true}, {}, 0));
  EXPECT_FALSE(PauseAfter({.failed = 9, .failing = absl::Seconds(90), .answered = true}, {}, 0));
}

TEST(S3Retry, ANumberOfAttemptsReplacesTheTime) {
  Settings settings;
  settings.attempts_max = 50;
  EXPECT_TRUE(PauseAfter({.failed = 49, .failing = absl::Hours(1), .answered = true}, settings, 0));
  EXPECT_FALSE(PauseAfter({.failed = 50, .answered = true}, settings, 0));
}

TEST(S3Retry, AnEndpointThatNeverAnsweredGetsFewAttemptsAndOneStall) {
  EXPECT_TRUE(PauseAfter({.failed = 4}, {}, 0));
  EXPECT_FALSE(PauseAfter({.failed = 5}, {}, 0));
  EXPECT_FALSE(PauseAfter({.failed = 1, .elapsed = StallLimit({}, /*answered=*/false)}, {}, 0));
}

}  // namespace
}  // namespace gyre::backup::s3
