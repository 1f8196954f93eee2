// What the machine offers a node, and how large the node makes its store's parts for that.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "storage/rocks/rocks_engine.h"

namespace gyre {

// 0: not known.
struct Machine {
  uint64_t memory_bytes = 0;  // of the machine, or the lowest limit of this process's control groups
  int cores = 0;              // on which this process may run, or its quota, rounded up
  uint64_t open_files = 0;    // that this process may have
  uint64_t disk_bytes = 0;    // of the file system
  std::vector<std::string> unknown = {};  // a sentence for each fact that could not be learnt
};
Machine LookAtMachine(const std::string& data_dir);
// The memory, disk and cores of one of so many nodes. Cores are rounded up. REQUIRES: nodes >= 1.
Machine PartOf(Machine whole, int nodes);
// Equal for all processes under one running kernel, also in containers. Empty if it cannot be read.
std::string BootId();

// The lowest limits of this process's control groups and of those above them. nullopt: there is none.
struct GroupLimits {
  bool readable = false;
  std::optional<uint64_t> memory_bytes = {};  // at which it is killed, or throttled
  std::optional<uint64_t> cores = {};
};
// Reads /proc/self/cgroup and /sys/fs/cgroup, of either version, below the directory `root`.
GroupLimits ReadGroupLimits(const std::string& root = "");

// The least that a share of the machine's memory comes to.
inline constexpr uint64_t kStoreMemoryMin = 16 << 20;

struct StoreSizes {
  RocksOptions rocks;
  size_t row_cache_bytes = 0;
};
// Block cache, memtables and row cache together take `memory_bytes`.
StoreSizes SizesFor(uint64_t memory_bytes, const Machine& machine);
// The network buffers of each port, beside a store of `memory_bytes`.
size_t NetworkBytesFor(uint64_t memory_bytes, const Machine& machine);

}  // namespace gyre
