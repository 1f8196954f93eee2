// The space budget: how much of its disk each kind of write must leave free.
//
// Freeing space takes space: a delete writes a tombstone, and a compaction writes its new files before it
// removes the old ones. So as a disk fills up, the writes that help least stop first.
#pragma once

#include <algorithm>
#include <cstdint>

namespace gyre {

// Thresholds in bytes of free space. Each is at most the one before it.
struct SpaceBudget {
  uint64_t warning = 0;     // Below it, the disk counts as low.
  uint64_t hints = 0;       // Below it, hints are refused, and garbage is compacted sooner.
  uint64_t puts = 0;        // The reserve. Below it, puts are refused, and optional compactions wait.
  uint64_t repairs = 0;     // Below it, values from repair and rebalancing are refused.
  uint64_t deletes = 0;     // Below it, clients' deletes are refused, and collection and drops slow down.
  uint64_t tombstones = 0;  // Below it, other replicas' tombstones are refused.
  uint64_t restart = 0;     // Compactions and drops leave this much, in which a restart flushes the log.

  // Between the last two. Below it, collection and the erasing of moved rows wait for compactions.
  uint64_t erasures() const { return tombstones / 2; }
};

struct DiskFacts {
  uint64_t reserve_setting = 0;  // limits.disk_reserve_bytes. With 0, all thresholds but the warning are 0.
  uint64_t disk_bytes = 0;       // The size of the file system, or 0 if it is unknown.
  uint64_t store_bytes = 0;
};

// A pure function. It is inline, because the core uses it without linking the store.
inline SpaceBudget BudgetFor(const DiskFacts& disk) {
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
