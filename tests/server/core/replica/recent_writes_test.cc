// The memory of puts is exact, and says how far back it goes.
#include "server/core/replica/recent_writes.h"

#include <gtest/gtest.h>

namespace gyre {
namespace {

// Ids that differ in few bits, as those of a program that counts.
NamedWrite WriteNumber(uint64_t number) { return {{{1, 1}, Timestamp(number)}, {number, 0}}; }

// Adds so many at that rate, and returns the number of the oldest one that is found.
uint64_t OldestFound(RecentWrites& recent, uint64_t writes, int64_t each_second) {
  for (uint64_t number = 1; number <= writes; ++number)
    recent.Add(WriteNumber(number),
               Instant(Duration(static_cast<int64_t>(number) * 1'000'000 / each_second)));
  uint64_t oldest = writes + 1;
  for (uint64_t step = uint64_t{1} << 30; step > 0; step /= 2) {
    if (step < oldest && recent.Find(WriteNumber(oldest - step).write_id) != nullptr) oldest -= step;
  }
  return oldest;
}

TEST(RecentWrites, NoPutPushesOutALaterOne) {
  RecentWrites recent;
  EXPECT_EQ(OldestFound(recent, 100'000, 10), 1U);
  for (uint64_t number = 1; number <= 100'000; ++number)
    ASSERT_EQ(*recent.Find(WriteNumber(number).write_id), WriteNumber(number));
  EXPECT_EQ(recent.Find(WriteNumber(100'001).write_id), nullptr);
  EXPECT_EQ(recent.complete_since(), Instant());
}

TEST(RecentWrites, AtFullLoadItKeepsFifteenSeconds) {
  RecentWrites recent;
  const uint64_t oldest = OldestFound(recent, 2'000'000, 100'000);
  EXPECT_EQ(oldest, 14U * 32768 + 1 + 32768);
  EXPECT_EQ(recent.complete_since(), Instant(Duration(static_cast<int64_t>(oldest) * 10) + Seconds(1)));
}

TEST(RecentWrites, ItIsBoundedAtAnyRate) {
  RecentWrites recent;
  EXPECT_EQ(OldestFound(recent, RecentWrites::kWritesMax + 1, 10'000'000), 32769U);
}

}  // namespace
}  // namespace gyre
