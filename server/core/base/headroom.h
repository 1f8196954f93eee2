// How fast this node may do bulk work (rebalance, refill, hints, backup) without its clients suffering.
//
// A fixed rate is too slow on an idle node and too fast on a busy one. So the node learns how long its
// clients' calls take while it does no bulk work. Four times a second it then looks at the calls that have
// ended. If their p99 has doubled, or their mean has grown by half, the rate is halved. Otherwise it rises by
// an eighth. Without clients there is no limit.
//
// The p99 alone would not do. A client with a limit on its calls in flight queues the rest by itself, where
// no node sees them wait. On the node all calls then get somewhat slower, and none gets very slow.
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
  // Calls that stay slow at the lowest rate for so long have reasons of their own, such as more load. A
  // shorter spell may be a compaction that the bulk work has caused.
  static constexpr Micros kNewNormalAfter = Seconds(30);
  // The SDK avoids a node that stalls. So when many calls suddenly stop, the rate stays for so long.
  static constexpr Micros kClientsReturnWithin = Seconds(2);

  void CallEnded(Micros took);
  void Spent(uint64_t cost) { spent_ += cost; }
  // To be called in each turn. `calls_wait`: some have not ended yet.
  void Tick(Micros now, bool calls_wait);
  uint64_t rate() const { return rate_; }

 private:
  // Bucket 0 ends at 512 microseconds, and every fourth one at twice the time.
  static constexpr size_t kBucketsPerDoubling = 4;
  static constexpr size_t kBuckets = 64;
  struct Calls {
    std::array<double, kBuckets> buckets = {};
    double count = 0;
    double micros = 0;  // that all of them took
  };

  static size_t BucketOf(Micros took);
  bool ClientsSuffer() const;
  void LearnCalm();

  uint64_t rate_ = kRateMax;
  Micros window_begun_;
  uint64_t spent_ = 0;      // in this window
  Calls window_;            // that ended in it
  Calls calm_;              // of earlier windows with little bulk work; older ones weigh less
  Micros at_lowest_since_;  // bulk work has gone on at kRateMin
  Micros clients_expected_until_;
};

// How long work of that cost takes at that rate.
inline Micros TimeAtRate(uint64_t cost, uint64_t rate) {
  return {static_cast<int64_t>(cost * 1'000'000 / rate)};
}

}  // namespace gyre
