// How a thread shows the watchdog (server/observe/watchdog.h) that it makes progress.
#pragma once

#include <atomic>
#include <cstdint>
#include <optional>

namespace gyre {

// Threads: Beat and Pause from the watched thread only; beats from any.
class Pulse {
 public:
  // The thread has finished a piece of work, or has found none. Unless it pauses, it must beat again within
  // about a second.
  void Beat() { shown_.store(++count_, std::memory_order_relaxed); }
  // No progress is expected until the next beat: the thread ends, or waits for another watched thread.
  void Pause() { shown_.store(0, std::memory_order_relaxed); }

  // nullopt during a pause, and before the first beat.
  std::optional<uint64_t> beats() const {
    const uint64_t shown = shown_.load(std::memory_order_relaxed);
    return shown == 0 ? std::nullopt : std::optional(shown);
  }

 private:
  uint64_t count_ = 0;
  std::atomic<uint64_t> shown_ = 0;
};

}  // namespace gyre
