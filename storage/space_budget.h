// The space budget: how much of its disk each kind of write must leave free.
//
// Freeing space takes space: a delete writes a tombstone, and a compaction writes its new files before it
// removes the old ones. So as a disk fills up, the writes that help least stop first.
#pragma once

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

// A pure function.
SpaceBudget BudgetFor(const DiskFacts& disk);

}  // namespace gyre
