// The reserve of a disk, what is written within it, and how writes are slowed.
#include "server/lane/write_limits.h"

#include <gtest/gtest.h>

namespace gyre {
namespace {

constexpr uint64_t kOneMiB = 1 << 20;

TEST(WriteLimits, TheLessIsFreeTheLessIsWritten) {
  const auto at = [](uint64_t free) { return HealthBySpace("store", free, BudgetFor({64 * kOneMiB})); };
  EXPECT_TRUE(at(64 * kOneMiB).status.ok());
  EXPECT_TRUE(absl::IsResourceExhausted(at(64 * kOneMiB - 1).status));
  EXPECT_EQ(at(48 * kOneMiB).takes, StoreHealth::Takes::kRepairs);
  EXPECT_EQ(at(48 * kOneMiB - 1).takes, StoreHealth::Takes::kDeletes);
  EXPECT_EQ(at(32 * kOneMiB).takes, StoreHealth::Takes::kDeletes);
  EXPECT_EQ(at(32 * kOneMiB - 1).takes, StoreHealth::Takes::kTombstones);
  EXPECT_EQ(at(16 * kOneMiB).takes, StoreHealth::Takes::kTombstones);
  EXPECT_EQ(at(16 * kOneMiB - 1).takes, StoreHealth::Takes::kErasures);
  EXPECT_EQ(at(8 * kOneMiB).takes, StoreHealth::Takes::kErasures);
  EXPECT_EQ(at(8 * kOneMiB - 1).takes, StoreHealth::Takes::kNothing);
  EXPECT_TRUE(HealthBySpace("store", 0, BudgetFor({})).status.ok());
}

TEST(WriteLimits, PausesGrowEvenlyAndStayShort) {
  EXPECT_EQ(PauseBefore(kOneMiB, 0), Duration());
  EXPECT_EQ(PauseBefore(kOneMiB, 0.5), Millis(125));
  EXPECT_EQ(PauseBefore(kOneMiB / 8, 1), Millis(125));
  EXPECT_EQ(PauseBefore(kOneMiB / 8, 7), Millis(125));
  EXPECT_EQ(PauseBefore(4 * kOneMiB, 1), Millis(250));
}

TEST(WriteLimits, HintsYieldBelowTwiceTheReserve) {
  EXPECT_FALSE(HealthBySpace("store", 200, BudgetFor({100})).hints_yield);
  EXPECT_TRUE(HealthBySpace("store", 199, BudgetFor({100})).hints_yield);
  EXPECT_TRUE(HealthBySpace("store", 199, BudgetFor({100})).status.ok());
  EXPECT_FALSE(HealthBySpace("store", 0, BudgetFor({})).hints_yield);
}

}  // namespace
}  // namespace gyre
