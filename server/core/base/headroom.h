// How fast this node may do bulk work (rebalance, refill, hints, backup) without its clients suffering.
//
// A fixed rate is too slow on an idle node and too fast on a busy one. So the node learns the p99 of its
// clients' calls while it does little or no bulk work. Four times a second it then looks at the calls that
// have ended. If more than one in a hundred took over twice that p99, the rate is halved. Otherwise it rises
// by an eighth. Without clients there is no limit.
//
// Rates are in bytes a second, where a small row counts as more than its size (kRowCostMin).
#pragma once

#include <algorithm>
#include <array>
#include <cstddef>
#include <cstdint>

#include "server/core/base/time.h"

namespace gyre {

// Small rows cost by their number, and not by their size.
inline constexpr uint64_t kRowCostMin = 1024;

class Headroom {
 public:
  // Bulk work must end however busy the clients are: a missing replica is a risk to their data.
  static constexpr uint64_t kRateMin = 8 << 20;
  static constexpr uint64_t kRateMax = uint64_t{16} << 30;  // as good as none
  static constexpr Micros kWindow = Millis(250);

  void CallEnded(Micros took) { ++window_[BucketOf(took)]; }
  void Spent(uint64_t cost) { spent_ += cost; }
  // To be called in each turn. `calls_wait`: some have not ended yet.
  void Tick(Micros now, bool calls_wait);
  uint64_t rate() const { return rate_; }

 private:
  // Bucket 0 ends at 512 microseconds, and every fourth one at twice the time.
  static constexpr size_t kBucketsPerDoubling = 4;
  static constexpr size_t kBuckets = 64;
  using Histogram = std::array<double, kBuckets>;

  static size_t BucketOf(Micros took);
  bool ClientsSuffer(double calls) const;

  uint64_t rate_ = kRateMax;
  Micros window_begun_;
  uint64_t spent_ = 0;     // in this window
  Histogram window_ = {};  // calls that ended in it
  Histogram calm_ = {};    // of earlier windows with little bulk work; older ones weigh less
};

// How long work of that cost takes at that rate.
inline Micros TimeAtRate(uint64_t cost, uint64_t rate) {
  return {static_cast<int64_t>(cost * 1'000'000 / rate)};
}

}  // namespace gyre
