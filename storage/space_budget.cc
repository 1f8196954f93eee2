// Computes the thresholds of the space budget.
#include "storage/space_budget.h"

#include <algorithm>

namespace gyre {

SpaceBudget BudgetFor(const DiskFacts& disk) {
  constexpr uint64_t kGibibyte = uint64_t{1} << 30;
  // A small store on a large shared disk is in no danger at a tenth.
  const uint64_t tenth = std::min(disk.disk_bytes / 10, std::max(disk.store_bytes, kGibibyte));
  if (disk.reserve_setting == 0) return {.warning = tenth};

  // The reserve grows in steps, so that it does not move with every flush. A step must neither overtake the
  // warning nor use up the room for deletes. So those follow smooth bounds above and below the reserve.
  constexpr uint64_t kStepBytes = 64 << 20;
  const auto bounded = [&](uint64_t bytes) {
    return std::max(disk.reserve_setting, std::min(bytes, 4 * kGibibyte));
  };
  const uint64_t quarter = disk.store_bytes / 4;
  const uint64_t upper = bounded(quarter);
  const uint64_t reserve = bounded(quarter / kStepBytes * kStepBytes);
  const uint64_t lower = bounded(quarter - std::min(quarter, kStepBytes));
  return {.warning = std::max(tenth, 2 * upper),
          .hints = 2 * reserve,
          .puts = reserve,
          .repairs = lower - lower / 4,
          .deletes = lower / 2,
          .tombstones = lower / 4,
          .restart = std::min(lower, 4 * kGibibyte) / 16};
}

}  // namespace gyre
