// What a node still writes when its disk fills up, and how fast when its compactions fall behind. Pure
// functions.
#pragma once

#include <cstdint>
#include <string>

#include "server/core/message/message.h"
#include "storage/space_budget.h"

namespace gyre {

// Which writes the budget allows with so many bytes free.
// `path`: of the store, for the message.
StoreHealth HealthBySpace(const std::string& path, uint64_t free_bytes, const SpaceBudget& budget);

// For a store that has failed to write with `error`.
StoreHealth HealthOfFailure(const absl::Status& error);

// For a store whose Engine::Backlog::pressure has reached 1.
StoreHealth HealthOfOverload(const std::string& path);

// How long a batch of so many bytes waits before it is written: as at 64 MiB/s when `pressure` is just above
// 0, and as at 1 MiB/s when it is 1. But never more than a quarter of a second, so writers who fill whole
// batches of 4 MiB still get 16 MiB/s.
Duration PauseBefore(uint64_t bytes, double pressure);

}  // namespace gyre
