// The reserve of a disk, what is written within it, and how writes are slowed.
#include "server/lane/write_limits.h"

#include <gtest/gtest.h>

namespace gyre {
namespace {

constexpr uint64_t kOneMiB = 1 << 20;

TEST(WriteLimits, TheReserveGrowsWithTheStore) {
  EXPECT_EQ(ReserveFor(8 * kOneMiB, 200 * kOneMiB), 8 * kOneMiB);
  EXPECT_EQ(ReserveFor(64 * kOneMiB, 2048 * kOneMiB), 512 * kOneMiB);
  EXPECT_EQ(ReserveFor(64 * kOneMiB, kOneMiB * kOneMiB), 4096 * kOneMiB);
  EXPECT_EQ(ReserveFor(0, kOneMiB * kOneMiB), 0u);
}

TEST(WriteLimits, TheLessIsFreeTheLessIsWritten) {
  const auto at = [](uint64_t free) { return HealthBySpace("store", free, 64 * kOneMiB); };
  EXPECT_TRUE(at(64 * kOneMiB).status.ok());
  EXPECT_TRUE(absl::IsResourceExhausted(at(64 * kOneMiB - 1).status));
  EXPECT_EQ(at(32 * kOneMiB).takes, StoreHealth::Takes::kRepairs);
  EXPECT_EQ(at(32 * kOneMiB - 1).takes, StoreHealth::Takes::kDeletes);
  EXPECT_EQ(at(8 * kOneMiB).takes, StoreHealth::Takes::kDeletes);
  EXPECT_EQ(at(8 * kOneMiB - 1).takes, StoreHealth::Takes::kNothing);
  EXPECT_TRUE(HealthBySpace("store", 0, 0).status.ok());
}

TEST(WriteLimits, PausesGrowEvenlyAndStayShort) {
  EXPECT_EQ(PauseBefore(kOneMiB, 0), absl::ZeroDuration());
  EXPECT_EQ(PauseBefore(kOneMiB, 0.5), absl::Milliseconds(125));
  EXPECT_EQ(PauseBefore(kOneMiB / 8, 1), absl::Milliseconds(125));
  EXPECT_EQ(PauseBefore(kOneMiB / 8, 7), absl::Milliseconds(125));
  EXPECT_EQ(PauseBefore(4 * kOneMiB, 1), absl::Milliseconds(250));
}

TEST(WriteLimits, HintsYieldBelowTwiceTheReserve) {
  EXPECT_FALSE(HealthBySpace("store", 200, 100).hints_yield);
  EXPECT_TRUE(HealthBySpace("store", 199, 100).hints_yield);
  EXPECT_TRUE(HealthBySpace("store", 199, 100).status.ok());
  EXPECT_FALSE(HealthBySpace("store", 0, 0).hints_yield);
}

}  // namespace
}  // namespace gyre
