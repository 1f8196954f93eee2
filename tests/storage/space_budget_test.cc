// Properties of the space budget, for disks from 64 MiB to 16 TiB.
#include "storage/space_budget.h"

#include <cmath>
#include <gtest/gtest.h>
#include <random>

namespace gyre {
namespace {

constexpr uint64_t kBudgetMiB = 1 << 20;

// Sizes are spread evenly over their logarithms. Every second disk has the default reserve.
DiskFacts RandomDisk(std::mt19937_64& random) {
  const auto power_of_two = [&](double low, double high) {
    return static_cast<uint64_t>(std::exp2(std::uniform_real_distribution(low, high)(random)));
  };
  const uint64_t disk = power_of_two(26, 44);
  return {random() % 2 == 0 ? 64 * kBudgetMiB : power_of_two(10, 40), disk, random() % disk};
}

TEST(SpaceBudget, TheThresholdsAreInOrder) {
  std::mt19937_64 random(1);
  for (int i = 0; i < 100'000; ++i) {
    const DiskFacts disk = RandomDisk(random);
    const SpaceBudget budget = BudgetFor(disk);
    ASSERT_GE(budget.warning, budget.hints) << i;
    ASSERT_GT(budget.hints, budget.puts) << i;
    ASSERT_GE(budget.puts, disk.reserve_setting) << i;
    ASSERT_GT(budget.puts, budget.repairs) << i;
    ASSERT_GT(budget.repairs, budget.deletes) << i;
    ASSERT_GT(budget.deletes, budget.tombstones) << i;
    ASSERT_GT(budget.tombstones, budget.erasures()) << i;
    ASSERT_GT(budget.erasures(), budget.restart) << i;
    ASSERT_GT(budget.restart, 0U) << i;
  }
}

// The thresholds rise while the store grows, so their order at one moment is not enough.
TEST(SpaceBudget, AGrowingStoreIsWarnedOfFirstAndCanThenBeRepairedAndDeleted) {
  std::mt19937_64 random(2);
  for (int i = 0; i < 10'000; ++i) {
    DiskFacts disk = RandomDisk(random);
    if (2 * disk.reserve_setting > disk.disk_bytes) continue;
    const auto free = [&] { return disk.disk_bytes - disk.store_bytes; };
    const auto grow_until_below = [&](uint64_t SpaceBudget::* threshold) {
      while (free() >= BudgetFor(disk).*threshold) disk.store_bytes += free() / 64;
    };
    disk.store_bytes = 0;
    grow_until_below(&SpaceBudget::warning);
    const uint64_t free_at_warning = free();
    grow_until_below(&SpaceBudget::puts);
    ASSERT_LT(free(), free_at_warning / 3 * 2) << i;
    ASSERT_GT(free(), BudgetFor(disk).repairs) << i;
  }
}

TEST(SpaceBudget, TheReserveGrowsWithTheStore) {
  EXPECT_EQ(BudgetFor({8 * kBudgetMiB, 0, 200 * kBudgetMiB}).puts, 8 * kBudgetMiB);
  EXPECT_EQ(BudgetFor({64 * kBudgetMiB, 0, 2048 * kBudgetMiB}).puts, 512 * kBudgetMiB);
  EXPECT_EQ(BudgetFor({64 * kBudgetMiB, 0, kBudgetMiB * kBudgetMiB}).puts, 4096 * kBudgetMiB);
}

TEST(SpaceBudget, AReserveOfZeroOnlyWarns) {
  const SpaceBudget budget = BudgetFor({0, 10'000 * kBudgetMiB, 9000 * kBudgetMiB});
  EXPECT_EQ(budget.warning, 1000 * kBudgetMiB);
  EXPECT_EQ(budget.hints | budget.puts | budget.repairs | budget.deletes | budget.tombstones | budget.restart,
            0U);
}

}  // namespace
}  // namespace gyre
