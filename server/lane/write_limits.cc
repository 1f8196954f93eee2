// The limits of writes, by free space and by backlog.
#include "server/lane/write_limits.h"

#include <algorithm>
#include <cmath>

#include "storage/format/failure_reason.h"

namespace gyre {

StoreHealth HealthBySpace(const std::string& path, uint64_t free_bytes, const SpaceBudget& budget) {
  if (free_bytes >= budget.puts) return {.hints_yield = free_bytes < budget.hints};
  using Takes = StoreHealth::Takes;
  const Takes takes = free_bytes >= budget.repairs      ? Takes::kRepairs
                      : free_bytes >= budget.deletes    ? Takes::kDeletes
                      : free_bytes >= budget.tombstones ? Takes::kTombstones
                      : free_bytes >= budget.erasures() ? Takes::kErasures
                                                        : Takes::kNothing;
  const absl::Status full =
      absl::ResourceExhaustedError("the disk of " + path + " has only " + std::to_string(free_bytes >> 20) +
                                   " MiB free, less than the reserve of " +
                                   std::to_string(budget.puts >> 20) + " MiB (limits.disk_reserve_bytes); " +
                                   (takes < Takes::kDeletes ? "wait for compactions" : "delete keys") +
                                   " or make space, as gyre cluster status advises");
  return {WithFailureReason(full, FailureReason::kDiskFull), takes, /*hints_yield=*/true};
}

StoreHealth HealthOfFailure(const absl::Status& error) {
  return {absl::IsResourceExhausted(error) ? WithFailureReason(error, FailureReason::kDiskFull) : error};
}

StoreHealth HealthOfOverload(const std::string& path) {
  return {absl::ResourceExhaustedError("the disk of " + path +
                                       " cannot compact as fast as it is written to; writes go on when it "
                                       "has caught up. Send less, or add nodes"),
          StoreHealth::Takes::kDeletes};
}

Duration PauseBefore(uint64_t bytes, double pressure) {
  constexpr double kFastest = 64 << 20;
  constexpr double kSlowest = 1 << 20;
  if (pressure <= 0) return Duration();
  const double bytes_per_second = kFastest * std::pow(kSlowest / kFastest, std::min(pressure, 1.0));
  return std::min(std::chrono::round<Duration>(
                      std::chrono::duration<double>(static_cast<double>(bytes) / bytes_per_second)),
                  Millis(250));
}

}  // namespace gyre
