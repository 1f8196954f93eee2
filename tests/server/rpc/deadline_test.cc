// How long a node works on a unary call, given the call's deadline.
#include <gtest/gtest.h>

#include "server/entry/entry.h"
#include "server/rpc/base/status.h"

namespace gyre {
namespace {

using std::chrono::hours;
using Moment = std::chrono::system_clock::time_point;

constexpr Moment kNow{hours(500'000)};

TEST(Deadline, ACallWithoutOneGetsAlmostFiveSeconds) {
  EXPECT_EQ(ServerTimeout(MillisLeft(Moment::max(), kNow)), Millis(4'500));
}

TEST(Deadline, OneThatHasPassedIsNotTakenForNone) { EXPECT_EQ(MillisLeft(kNow - hours(1), kNow), 1); }

TEST(Deadline, OneOfDaysIsCutToTheLimitOfTheCall) {
  const int64_t left = MillisLeft(kNow + hours(48), kNow);
  EXPECT_EQ(ServerTimeout(left), Seconds(600) - Millis(500));
  EXPECT_EQ(ServerTimeout(left, /*timeout_ms_max=*/2 * left), Seconds(172'800) - Millis(500));
}

}  // namespace
}  // namespace gyre
