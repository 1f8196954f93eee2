// When a member counts as cut off from its peers.
#include "server/observe/isolation_watch.h"

#include <gtest/gtest.h>

namespace gyre {
namespace {

TEST(IsolationWatch, FailsFiveSecondsAfterTheLastPeerAndRecoversAtOnce) {
  IsolationWatch watch;
  EXPECT_EQ(watch.Look(Instant(Seconds(10)), 3, true), absl::OkStatus());
  EXPECT_EQ(watch.Look(Instant(Millis(14'999)), 3, false), absl::OkStatus());
  EXPECT_EQ(watch.Look(Instant(Seconds(15)), 3, false).code(), absl::StatusCode::kUnavailable);
  EXPECT_EQ(watch.Look(Instant(Seconds(16)), 3, true), absl::OkStatus());
}

TEST(IsolationWatch, FailsAfterAStartUntilAPeerIsReached) {
  EXPECT_EQ(IsolationWatch().Look(Instant(Seconds(1)), 3, false).code(), absl::StatusCode::kUnavailable);
}

TEST(IsolationWatch, SmallerClustersNeedNoPeer) {
  for (const size_t members : {1U, 2U})
    EXPECT_EQ(IsolationWatch().Look(Instant(Seconds(60)), members, false), absl::OkStatus());
}

}  // namespace
}  // namespace gyre
