// Instants, durations and timestamps do not mix.
#include "server/core/base/time.h"

#include <gtest/gtest.h>
#include <type_traits>

#include "server/core/replica/watermarks.h"

namespace gyre {
namespace {

template <typename A, typename B>
concept CanBeAdded = requires(A a, B b) { a + b; };
template <typename A, typename B>
concept CanBeCompared = requires(A a, B b) { a < b; };
template <typename T>
concept IsTakenAsWatermark = requires(Watermarks watermarks, T value) { watermarks.OnAllMembersHold(value); };
template <typename T>
concept IsStoredAsWatermark = requires(Cuts cuts, T value) { cuts.gc_watermark = value; };

static_assert(CanBeAdded<Instant, Duration> && CanBeAdded<Duration, Duration>);
static_assert(!CanBeAdded<Instant, Instant>);
static_assert(CanBeCompared<Instant, Instant> && !CanBeCompared<Instant, Duration>);
static_assert(!std::is_convertible_v<Duration, Instant> && !std::is_convertible_v<Instant, Duration>);

using WallMillis = decltype(Now::wall_ms);
static_assert(IsTakenAsWatermark<Timestamp> && !IsTakenAsWatermark<WallMillis>);
static_assert(IsStoredAsWatermark<Timestamp> && !IsStoredAsWatermark<WallMillis>);
static_assert(CanBeCompared<Timestamp, Timestamp> && !CanBeCompared<Timestamp, WallMillis>);
static_assert(!CanBeAdded<Timestamp, WallMillis> && !std::is_convertible_v<Timestamp, WallMillis>);

TEST(TimeTypes, ATimestampHasSixteenBitsBelowItsMillisecond) {
  const Timestamp first = Timestamp::FromMillis(3);
  EXPECT_EQ(first.bits(), 0x3'0000U);
  EXPECT_EQ(first.Next().millis(), 3U);
  EXPECT_EQ(first.Previous().millis(), 2U);
  EXPECT_EQ(first.Next().PlusMillis(2).bits(), 0x5'0001U);
}

TEST(TimeTypes, WholeMillisecondsRoundTowardsZero) {
  EXPECT_EQ(WholeMillis(Duration(1999)), 1);
  EXPECT_EQ(WholeMillis(Duration(-1999)), -1);
}

}  // namespace
}  // namespace gyre
