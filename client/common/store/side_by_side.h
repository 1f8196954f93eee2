// Runs calls that mostly wait, on several threads.
#pragma once

#include <absl/functional/function_ref.h>
#include <absl/status/status.h>
#include <algorithm>
#include <atomic>
#include <future>
#include <vector>

namespace gyre::backup {

inline constexpr size_t kSideBySide = 8;

// Calls `work` with 0 to count - 1, and begins no more after a failure. Returns one of the failures.
inline absl::Status SideBySide(size_t count, absl::FunctionRef<absl::Status(size_t)> work) {
  std::atomic<size_t> next = 0;
  const auto loop = [&] {
    absl::Status status;
    for (size_t i = next++; i < count; i = next++) {
      status = work(i);
      if (!status.ok()) next = count;
    }
    return status;
  };
  std::vector<std::future<absl::Status>> others;
  for (size_t i = 1; i < std::min(count, kSideBySide); ++i)
    others.push_back(std::async(std::launch::async, loop));
  absl::Status status = loop();
  for (std::future<absl::Status>& other : others) status.Update(other.get());
  return status;
}

}  // namespace gyre::backup
