// Asks Linux for the machine's limits, and divides them up.
#include "server/datadir/machine.h"

#include <algorithm>
#include <filesystem>
#include <fstream>
#include <sched.h>
#include <sys/resource.h>
#include <sys/sysinfo.h>

namespace gyre {
namespace {

constexpr uint64_t kMebibyte = 1 << 20;

constexpr int64_t kNoLimit = int64_t{1} << 62;  // version 1 writes about 2^63 for none

void Lower(std::optional<uint64_t>& limit, int64_t to) {
  if (to > 0 && to < kNoLimit) limit = std::min<uint64_t>(limit.value_or(to), to);
}

// A file that is missing, or says "max" or -1, sets no limit.
void ReadGroup(const std::string& directory, GroupLimits& limits) {
  for (const char* const name : {"/memory.max", "/memory.high", "/memory.limit_in_bytes"}) {
    if (int64_t bytes = 0; std::ifstream(directory + name) >> bytes) Lower(limits.memory_bytes, bytes);
  }
  int64_t quota = 0;
  int64_t period = 0;
  if (!(std::ifstream(directory + "/cpu.max") >> quota >> period)) {
    std::ifstream(directory + "/cpu.cfs_quota_us") >> quota;
    std::ifstream(directory + "/cpu.cfs_period_us") >> period;
  }
  if (quota > 0 && period > 0) Lower(limits.cores, (quota - 1) / period + 1);
}

// Some containers show their own memory in /proc/meminfo, and systemd can hide that file.
uint64_t MemoryOfMachine() {
  std::string name;
  uint64_t kibibytes = 0;
  if (std::ifstream("/proc/meminfo") >> name >> kibibytes && name == "MemTotal:") return kibibytes << 10;
  struct sysinfo info = {};
  return sysinfo(&info) == 0 ? uint64_t{info.totalram} * info.mem_unit : 0;
}

}  // namespace

GroupLimits ReadGroupLimits(const std::string& root) {
  GroupLimits limits;
  std::ifstream groups(root + "/proc/self/cgroup");
  for (std::string line; std::getline(groups, line);) {  // NUMBER:CONTROLLERS:PATH
    const size_t first = line.find(':');
    const size_t second = line.find(':', first + 1);
    if (second == std::string::npos) continue;
    const std::string mount = root + "/sys/fs/cgroup/" + line.substr(first + 1, second - first - 1);
    std::error_code error;
    if (std::filesystem::is_empty(mount, error) || error) continue;
    limits.readable = true;
    // A container often sees only the topmost group, which is then its own.
    for (std::filesystem::path group = line.substr(second + 1);; group = group.parent_path()) {
      ReadGroup(mount + group.string(), limits);
      if (!group.has_relative_path()) break;
    }
  }
  return limits;
}

Machine LookAtMachine(const std::string& data_dir) {
  Machine machine;
  GroupLimits limits = ReadGroupLimits();
  Lower(limits.memory_bytes, static_cast<int64_t>(MemoryOfMachine()));
  if (cpu_set_t cores{}; sched_getaffinity(0, sizeof cores, &cores) == 0)
    Lower(limits.cores, CPU_COUNT(&cores));
  machine.memory_bytes = limits.memory_bytes.value_or(0);
  machine.cores = static_cast<int>(limits.cores.value_or(0));
  if (rlimit files{}; getrlimit(RLIMIT_NOFILE, &files) == 0) machine.open_files = files.rlim_cur;
  std::error_code error;
  if (const auto space = std::filesystem::space(data_dir, error); !error) machine.disk_bytes = space.capacity;

  const auto need = [&](bool known, const char* what) {
    if (!known) machine.unknown.push_back(std::string("this node cannot determine ") + what);
  };
  need(limits.readable,
       "the limits of its cgroup, and assumes that it has the whole machine. If it may use less, set "
       "storage.memory in bytes");
  need(machine.memory_bytes != 0,
       "how much memory it has, so any percentage comes to 16 MiB. Set storage.memory in bytes");
  need(machine.cores != 0, "how many processors it has, and compacts with one thread");
  need(machine.open_files != 0, "how many files it may open");
  need(machine.disk_bytes != 0, "the size of its disk. Set limits.hint_bytes in bytes");
  return machine;
}

Machine PartOf(Machine whole, int nodes) {
  whole.memory_bytes /= static_cast<uint64_t>(nodes);
  whole.disk_bytes /= static_cast<uint64_t>(nodes);
  whole.cores = (whole.cores + nodes - 1) / nodes;
  return whole;
}

std::string BootId() {
  std::string id;
  std::ifstream("/proc/sys/kernel/random/boot_id") >> id;
  return id;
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

// The store has a quarter of the node's memory by default, so its size tells what the operator means the node
// to have. If it has far more, the buffers must fit into the rest.
size_t NetworkBytesFor(uint64_t memory_bytes, const Machine& machine) {
  uint64_t bytes = memory_bytes / 4;
  if (machine.memory_bytes != 0)
    bytes = std::min(bytes, (machine.memory_bytes - std::min(machine.memory_bytes, memory_bytes)) / 12);
  return std::clamp<uint64_t>(bytes, 64 << 20, 512 << 20);
}

}  // namespace gyre
