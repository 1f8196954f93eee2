// Asks Linux for the machine's limits, and divides them up.
#include "server/datadir/machine.h"

#include <algorithm>
#include <filesystem>
#include <fstream>
#include <sched.h>
#include <sys/resource.h>

namespace gyre {
namespace {

constexpr uint64_t kMebibyte = 1 << 20;

// The lowest number in the files `name` of `group` and the groups above it. A container often sees only the
// topmost, which is then its own.
uint64_t LowestLimit(const std::string& mount, std::filesystem::path group, const char* name) {
  uint64_t lowest = UINT64_MAX;
  for (;; group = group.parent_path()) {
    uint64_t limit = 0;
    if (std::ifstream(mount + group.string() + "/" + name) >> limit)
      lowest = std::min(lowest, limit);  // or "max"
    if (!group.has_relative_path()) return lowest;
  }
}

}  // namespace

uint64_t MemoryAllowed(const std::string& root) {
  uint64_t allowed = UINT64_MAX;
  std::string name;
  uint64_t kibibytes = 0;
  if (std::ifstream(root + "/proc/meminfo") >> name >> kibibytes && name == "MemTotal:")
    allowed = kibibytes << 10;
  std::ifstream groups(root + "/proc/self/cgroup");
  for (std::string line; std::getline(groups, line);) {  // NUMBER:CONTROLLERS:PATH
    const size_t first = line.find(':');
    const size_t second = line.find(':', first + 1);
    if (second == std::string::npos) continue;
    const std::string controllers = line.substr(first + 1, second - first - 1);
    const std::string group = line.substr(second + 1);
    if (controllers.empty())
      allowed = std::min(allowed, LowestLimit(root + "/sys/fs/cgroup", group, "memory.max"));
    if (controllers == "memory")
      allowed =
          std::min(allowed, LowestLimit(root + "/sys/fs/cgroup/memory", group, "memory.limit_in_bytes"));
  }
  return allowed == UINT64_MAX ? 0 : allowed;
}

Machine LookAtMachine(const std::string& data_dir) {
  Machine machine = {.memory_bytes = MemoryAllowed()};
  if (cpu_set_t cores{}; sched_getaffinity(0, sizeof cores, &cores) == 0) machine.cores = CPU_COUNT(&cores);
  if (rlimit files{}; getrlimit(RLIMIT_NOFILE, &files) == 0) machine.open_files = files.rlim_cur;
  std::error_code error;
  if (const auto space = std::filesystem::space(data_dir, error); !error) machine.disk_bytes = space.capacity;
  return machine;
}

StoreSizes SizesFor(uint64_t memory_bytes, const Machine& machine) {
  const uint64_t memory = std::max(memory_bytes, kStoreMemoryMin);
  const uint64_t disk = machine.disk_bytes == 0 ? UINT64_MAX : machine.disk_bytes;
  StoreSizes sizes;
  // A start replays as much log as the memtables hold, and a flush needs as much free disk.
  sizes.rocks.write_buffer_bytes =
      std::clamp(std::min(memory / 4, disk / 16), 4 * kMebibyte, 256 * kMebibyte);
  // The lane walks through the whole row cache when it grows, or when the layout changes.
  sizes.row_cache_bytes = std::min(memory / 8, 128 * kMebibyte);
  sizes.rocks.cache_bytes = memory - sizes.rocks.write_buffer_bytes - sizes.row_cache_bytes;
  // A compaction rewrites about ten files at once, and the levels are sized by the memtables.
  sizes.rocks.file_bytes = std::clamp<uint64_t>(
      std::min<uint64_t>(disk / 128, sizes.rocks.write_buffer_bytes), kMebibyte, 64 * kMebibyte);
  sizes.rocks.compaction_threads = std::clamp(machine.cores / 2, 1, 8);
  // Connections need descriptors, too.
  if (machine.open_files != 0) {
    sizes.rocks.open_files = static_cast<int>(std::clamp<uint64_t>(
        machine.open_files / 4, std::min<uint64_t>(machine.open_files / 2, 512), 1 << 16));
  }
  return sizes;
}

}  // namespace gyre
