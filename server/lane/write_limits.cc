// The limits of writes, by free space and by backlog.
#include "server/lane/write_limits.h"

#include <algorithm>
#include <cmath>

namespace gyre {

uint64_t ReserveFor(uint64_t setting, uint64_t store_bytes) {
  constexpr uint64_t kStepBytes = 64 << 20;  // so that it does not move with every flush
  constexpr uint64_t kForCompactionsMax = uint64_t{4} << 30;
  return setting == 0
             ? 0
             : std::max(setting, std::min(store_bytes / 4 / kStepBytes * kStepBytes, kForCompactionsMax));
}

StoreHealth HealthBySpace(const std::string& path, uint64_t free_bytes, uint64_t reserve_bytes) {
  if (free_bytes >= reserve_bytes) return {.hints_yield = free_bytes / 2 < reserve_bytes};
  using Takes = StoreHealth::Takes;
  const Takes takes = free_bytes >= reserve_bytes / 2   ? Takes::kRepairs
                      : free_bytes >= reserve_bytes / 8 ? Takes::kDeletes
                                                        : Takes::kNothing;
  return {absl::ResourceExhaustedError(
              "the disk of " + path + " has only " + std::to_string(free_bytes >> 20) +
              " MiB free, less than the reserve of " + std::to_string(reserve_bytes >> 20) +
              " MiB (limits.disk_reserve_bytes); " +
              (takes == Takes::kNothing ? "make space" : "delete keys or make space") +
              ", writes then go on by themselves"),
          takes, /*hints_yield=*/true};
}

StoreHealth HealthOfOverload(const std::string& path) {
  return {absl::ResourceExhaustedError("the disk of " + path +
                                       " cannot compact as fast as it is written to; writes go on when it "
                                       "has caught up. Send less, or add nodes"),
          StoreHealth::Takes::kDeletes};
}

absl::Duration PauseBefore(uint64_t bytes, double pressure) {
  constexpr double kFastest = 64 << 20;
  constexpr double kSlowest = 1 << 20;
  if (pressure <= 0) return absl::ZeroDuration();
  const double bytes_per_second = kFastest * std::pow(kSlowest / kFastest, std::min(pressure, 1.0));
  return std::min(absl::Seconds(static_cast<double>(bytes) / bytes_per_second), absl::Milliseconds(250));
}

}  // namespace gyre
