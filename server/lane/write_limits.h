// What a node still writes when its disk fills up, and how fast when its compactions fall behind. Pure
// functions.
#pragma once

#include <absl/time/time.h>
#include <cstdint>
#include <string>

#include "server/core/message/message.h"

namespace gyre {

// The free space that puts leave alone. A compaction writes its new files before it deletes the old ones, so
// a large store needs more than `setting`: a quarter of its size, at most 4 GiB. A setting of 0 stays 0.
uint64_t ReserveFor(uint64_t setting, uint64_t store_bytes);

// Below twice the reserve, hints are refused. Within the reserve, puts are refused. Repairs may use half of
// it, because tombstones are only collected when the replicas are equal. Deletes may use all but an eighth.
// `path`: of the store, for the message.
StoreHealth HealthBySpace(const std::string& path, uint64_t free_bytes, uint64_t reserve_bytes);

// For a store whose Engine::Backlog::pressure has reached 1.
StoreHealth HealthOfOverload(const std::string& path);

// How long a batch of so many bytes waits before it is written: as at 64 MiB/s when `pressure` is just above
// 0, and as at 1 MiB/s when it is 1. But never more than a quarter of a second, so writers who fill whole
// batches of 4 MiB still get 16 MiB/s.
absl::Duration PauseBefore(uint64_t bytes, double pressure);

}  // namespace gyre
