// Lets a load generator wait until its next call is due. It must not be used to wait for another thread.
#pragma once

#include <chrono>
#include <condition_variable>
#include <mutex>

namespace gyre::bench {

inline void WaitUntilDue(std::chrono::steady_clock::time_point deadline) {
  std::mutex mutex;
  std::unique_lock lock(mutex);
  std::condition_variable().wait_until(lock, deadline, [] { return false; });
}

}  // namespace gyre::bench
