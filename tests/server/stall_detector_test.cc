// A thread that makes no progress is found after the limit, and one that the disk holds up never is.
#include "server/observe/stall_detector.h"

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <optional>
#include <set>
#include <vector>

namespace gyre {
namespace {

using namespace std::chrono_literals;

class StallDetectorTest : public testing::Test {
 protected:
  enum Which : uint8_t { kLane, kCommit, kControl, kPages, kCompaction };  // the first three are watched
  static constexpr auto kFine = Stall::Verdict::kFine;
  static constexpr auto kWaitsForDisk = Stall::Verdict::kWaitsForDisk;
  static constexpr auto kHangs = Stall::Verdict::kHangs;
  using Verdicts = std::vector<Stall::Verdict>;

  void SetUp() override { Pass(1s); }

  // Lets time pass, in which all threads beat that are not in `silent_`. `each` runs before every look.
  Verdicts Pass(std::chrono::milliseconds time, const std::function<void()>& each = [] {}) {
    for (; time > 0ms; time -= StallDetector::kLookEvery) {
      for (const Which thread : {kLane, kCommit, kControl}) {
        if (beats_[thread] && !silent_.contains(thread)) ++*beats_[thread];
      }
      each();
      stalls_ = detector_.Look(beats_, [&] {
        ++reads_of_activity_;
        return activity_;
      });
    }
    return {stalls_[kLane].verdict, stalls_[kCommit].verdict, stalls_[kControl].verdict};
  }

  StallDetector detector_{60s};
  PerWatchedThread<std::optional<uint64_t>> beats_ = {1, 1, 1};
  std::set<Which> silent_;
  std::vector<ThreadActivity> activity_ = {{"lane"}, {"commit"}, {"control"}, {"pages"}, {"rocksdb:low"}};
  PerWatchedThread<Stall> stalls_;
  int reads_of_activity_ = 0;
};

TEST_F(StallDetectorTest, ASilentThreadHangsAtTheLimitAndUntilItBeats) {
  for (const Which thread : {kLane, kCommit, kControl}) {
    silent_ = {thread};
    Verdicts expected = {kFine, kFine, kFine};
    EXPECT_EQ(Pass(59500ms), expected);
    expected[thread] = kHangs;
    EXPECT_EQ(Pass(500ms), expected);
    EXPECT_EQ(stalls_[thread].time, 60s);
    activity_[kPages].state = 'D';
    EXPECT_EQ(Pass(10s), expected);
    activity_[kPages].state = 'S';
    silent_.clear();
    EXPECT_EQ(Pass(500ms), Verdicts({kFine, kFine, kFine}));
    EXPECT_EQ(stalls_[thread].time, 0s);
  }
}

TEST_F(StallDetectorTest, AnEndlessLoopHangs) {
  silent_ = {kLane};
  activity_[kLane].state = 'R';
  EXPECT_EQ(Pass(60s), Verdicts({kHangs, kFine, kFine}));
}

TEST_F(StallDetectorTest, AnIdleWaitIsNoStallAndCostsNoLookAtTheThreads) {
  silent_ = {kCommit};
  Pass(2s);
  EXPECT_EQ(stalls_[kCommit].time, 0s);
  EXPECT_EQ(reads_of_activity_, 0);
}

TEST_F(StallDetectorTest, APausedThreadIsNotWatched) {
  beats_[kControl] = std::nullopt;
  EXPECT_EQ(Pass(1h), Verdicts({kFine, kFine, kFine}));
}

TEST_F(StallDetectorTest, ASyncOfAnHourIsNoHangNorIsWaitingForItsLock) {
  silent_ = {kLane, kCommit};
  activity_[kCommit].state = 'D';
  EXPECT_EQ(Pass(1h), Verdicts({kWaitsForDisk, kWaitsForDisk, kFine}));
  EXPECT_EQ(stalls_[kCommit].time, 1h);
}

TEST_F(StallDetectorTest, AWriteStallIsNoHangWhileCompactionsWork) {
  silent_ = {kCommit};
  for (const char state : {'R', 'D'}) {
    activity_[kCompaction].state = state;
    EXPECT_EQ(Pass(1h), Verdicts({kFine, kWaitsForDisk, kFine}));
  }
  activity_[kCompaction].state = 'S';
  EXPECT_EQ(Pass(57500ms), Verdicts({kFine, kWaitsForDisk, kFine}));
  EXPECT_EQ(Pass(500ms), Verdicts({kFine, kHangs, kFine}));
}

TEST_F(StallDetectorTest, OneLongJobIsNoHangWhileItReads) {
  silent_ = {kCommit};
  activity_[kCommit].state = 'R';
  EXPECT_EQ(Pass(1h, [&] { activity_[kCommit].bytes_read += 8192; }),
            Verdicts({kFine, kWaitsForDisk, kFine}));
  EXPECT_EQ(Pass(60s), Verdicts({kFine, kHangs, kFine}));
}

TEST_F(StallDetectorTest, ABusyStoreThatKeepsUpHidesNoHang) {
  silent_ = {kControl};
  activity_[kLane].state = activity_[kCommit].state = 'D';
  activity_[kCompaction].state = 'R';
  EXPECT_EQ(Pass(60s, [&] { activity_[kLane].bytes_read += 8192; }), Verdicts({kFine, kFine, kHangs}));
}

TEST_F(StallDetectorTest, WithoutSightOfTheThreadsNothingHangs) {
  silent_ = {kCommit};
  activity_.clear();
  EXPECT_EQ(Pass(1h), Verdicts({kFine, kWaitsForDisk, kFine}));
}

}  // namespace
}  // namespace gyre
