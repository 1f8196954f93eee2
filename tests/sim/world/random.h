// The one source of chance in a simulation: the same seed gives the same numbers on every platform.
#pragma once

#include <cassert>
#include <cstdint>

#include "server/core/base/split_mix.h"
#include "server/core/base/time.h"

namespace gyre::sim {

class Random {
 public:
  explicit Random(uint64_t seed) : numbers_(seed) {}
  uint64_t Next() { return numbers_.Next(); }
  // In [0, n). REQUIRES: n > 0.
  uint64_t Below(uint64_t n) {
    assert(n > 0);
    return Next() % n;
  }
  bool Chance(double p) { return static_cast<double>(Next() >> 11) * 0x1p-53 < p; }
  // In [from, to].
  Duration Between(Duration from, Duration to) {
    return Duration(from.count() +
                    static_cast<int64_t>(Below(static_cast<uint64_t>(to.count() - from.count()) + 1)));
  }
  // Mostly near `from`, seldom near `to`: a tail like that of real delays.
  Duration Skewed(Duration from, Duration to) {
    Duration at = to;
    for (int i = 0; i < 3; ++i) at = Between(from, at);
    return at;
  }

 private:
  SplitMix numbers_;
};

}  // namespace gyre::sim
