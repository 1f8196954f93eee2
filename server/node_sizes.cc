// Turns shares of memory and disk into bytes.
#include "server/node_sizes.h"

#include <absl/synchronization/mutex.h>
#include <spdlog/spdlog.h>

#include "proto/support/line_budget.h"
#include "storage/time/steady_now.h"

namespace gyre {
namespace {

// RocksDB repeats some warnings with every batch.
void WarnOfRocks(const std::string& text) {
  static absl::Mutex mutex(absl::kConstInit);
  static LineBudget budget(1);
  const absl::MutexLock lock(&mutex);
  if (budget.Take(SteadyNow())) spdlog::warn("RocksDB: {}", text);
}

uint64_t StoreMemoryOf(const Config& config, const Machine& machine) {
  return config.storage.memory_bytes +
         static_cast<uint64_t>(config.storage.memory_share * static_cast<double>(machine.memory_bytes));
}

uint64_t HintBytesOf(const Config& config) {
  if (config.limits.hint_share == 0) return config.limits.hint_bytes;
  const uint64_t disk_bytes = OwnPartOfMachine(config).disk_bytes;
  return disk_bytes == 0 ? NodeLimits().hint_bytes
                         : static_cast<uint64_t>(config.limits.hint_share * static_cast<double>(disk_bytes));
}

}  // namespace

Machine OwnPartOfMachine(const Config& config) {
  return PartOf(LookAtMachine(config.node.data_dir), config.node.per_machine);
}

MachineLabel MachineLabelOf(const Config& config) {
  if (!config.node.machine.empty()) return {config.node.machine};
  const std::string boot = BootId();
  if (boot.empty()) return {};
  return {std::string(MachineLabel::kBootPrefix) + ToString(TokenOf(boot)).substr(0, 12)};
}

size_t NetworkBytesOf(const Config& config) {
  if (config.limits.network_bytes != 0) return config.limits.network_bytes;
  const Machine machine = OwnPartOfMachine(config);
  return NetworkBytesFor(StoreMemoryOf(config, machine), machine);
}

StoreSizes SizesOf(const Config& config) {
  const Machine machine = OwnPartOfMachine(config);
  StoreSizes sizes = SizesFor(StoreMemoryOf(config, machine), machine);
  sizes.rocks.blob_files = config.storage.blob_files;
  sizes.rocks.warn = WarnOfRocks;
  return sizes;
}

NodeLimits LimitsOf(const Config& config) {
  return {.value_bytes = config.limits.value_bytes,
          .siblings = config.limits.siblings,
          .record_bytes = config.limits.record_bytes,
          .calls_in_flight = config.limits.requests_in_flight,
          .row_cache_bytes = SizesOf(config).row_cache_bytes,
          .hint_bytes = HintBytesOf(config),
          .watch_bytes = config.limits.watch_bytes,
          .drift_ms = static_cast<uint64_t>(config.limits.clock_drift.count()),
          .slow = Millis(config.log.slow_request.count())};
}

void LogSizes(const Config& config, const StoreSizes& sizes) {
  const Machine machine = OwnPartOfMachine(config);
  for (const std::string& sentence : machine.unknown) spdlog::warn("{}", sentence);
  if (MachineLabelOf(config).name.empty()) {
    spdlog::warn(
        "this node cannot determine its machine, because it cannot read the kernel's boot id. If other nodes "
        "run there, set node.machine");
  }
  spdlog::info(
      "the store has {} MiB of block cache, {} MiB of memtables and {} MiB of row cache (storage.memory)",
      sizes.rocks.cache_bytes >> 20, sizes.rocks.write_buffer_bytes >> 20, sizes.row_cache_bytes >> 20);
  if (const uint64_t allowed = machine.memory_bytes; allowed != 0 && config.storage.memory_bytes > allowed) {
    spdlog::warn(
        "storage.memory is more than the {} MiB that this node may use, so it will be killed when its "
        "caches fill; set a lower one, such as \"25%\"",
        allowed >> 20);
  }
}

}  // namespace gyre
