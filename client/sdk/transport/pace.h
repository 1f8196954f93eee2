// How long the nodes of a client are silent between two answers, usually. Internal to the SDK.
#pragma once

#include <algorithm>
#include <atomic>

#include "gyre/connection.h"

namespace gyre {
inline namespace sdk_v1 {

// A running estimate of the median over all nodes, so that one which is slow does not count as usual.
// Threads: any; of two samples at a time one may be lost. Source: stochastic approximation of a quantile
// (Robbins and Monro, 1951).
class Pace {
 public:
  using Duration = TimePoint::duration;

  void Add(Duration silence) {
    const Duration now = usual();
    const Duration step = now / 16 + kLeast;
    usual_.store(silence > now ? now + step : std::max(now - step, kLeast), std::memory_order_relaxed);
  }
  Duration usual() const { return usual_.load(std::memory_order_relaxed); }

 private:
  static constexpr Duration kLeast = std::chrono::microseconds(20);
  std::atomic<Duration> usual_{std::chrono::milliseconds(10)};  // until it is known better
};

}  // namespace sdk_v1
}  // namespace gyre
