// A running estimate of the 95th percentile of a latency, without keeping samples.
// Source: stochastic approximation of a quantile (Robbins and Monro, 1951).
#pragma once

#include <algorithm>

#include "server/core/base/time.h"

namespace gyre {

class LatencyQuantile {
 public:
  void Add(Duration sample) {
    // A step is a fraction of the estimate, so that it adapts at any scale; 19 steps down weigh one step up.
    const Duration step = std::max(estimate_ / 64, Duration(19));
    estimate_ += sample > estimate_ ? step : -step / 19;
    estimate_ = std::clamp(estimate_, kMin, kMax);
  }
  Duration p95() const { return estimate_; }

 private:
  static constexpr Duration kMin = Millis(2);
  static constexpr Duration kMax = Millis(1000);
  Duration estimate_ = Millis(20);
};

}  // namespace gyre
