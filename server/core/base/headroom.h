// How fast this node may do bulk work (rebalance, refill, hints, backup) without its clients suffering.
//
// A fixed rate is too slow on an idle node and too fast on a busy one. So the node learns the p99 of its
// clients' calls while it does little or no bulk work. Four times a second it then looks at the calls that
// have ended. If more than one in a hundred took over about 1.5 times that p99, the rate is halved. Otherwise
// it rises by an eighth. Without clients there is no limit.
//
// During a long rebalance the load changes, so the p99 is learned again at the lowest rate. But then it
// includes the delay that other nodes' bulk work causes. If A allowed a margin above the delay from B's work,
// and B above that from A's, the latency would keep rising. So the node also remembers the p99 from before
// the rebalance. Beyond 1.5 times that, it halves the rate when 4 % of the calls exceed the relearned p99.
//
// Clients may send all their calls to node A, and B still stores and reads their rows. So in a quarter second
// without calls of its own, B goes by the time that its parts in A's calls took.
//
// Rates are in bytes a second, where a small row counts as more than its size (kRowCostMin).
#pragma once

#include <algorithm>
#include <array>
#include <cstddef>
#include <cstdint>
#include <optional>

#include "server/core/base/time.h"

namespace gyre {

// Small rows cost by their number, and not by their size.
inline constexpr uint64_t kRowCostMin = 1024;

class Headroom {
 public:
  // Bulk work must end however busy the clients are: a missing replica is a risk to their data.
  static constexpr uint64_t kRateMin = 8 << 20;
  static constexpr uint64_t kRateMax = uint64_t{16} << 30;  // as good as none
  static constexpr Duration kWindow = Millis(250);

  void CallEnded(Duration took) { calls_.Add(took); }
  // As a replica, this node has stored or read a row for a client's call.
  void PartEnded(Duration took) { parts_.Add(took); }
  void Spent(uint64_t cost) { spent_ += cost; }
  // During a rebalance other nodes do bulk work, even if this one does none.
  void SetRebalancing(bool rebalancing) { rebalancing_ = rebalancing; }
  // To be called in each turn. `calls_wait`: some have not ended yet.
  void Tick(Instant now, bool calls_wait);
  uint64_t rate() const { return rate_; }

 private:
  enum class Bulk : uint8_t { kNone, kLittle, kMuch };  // how much bulk work a window had

  // How long one kind of work takes in this window, and how long it took in calm ones.
  class Latencies {
   public:
    void Add(Duration took) {
      ++window_[BucketOf(took)];
      ++count_;
    }
    bool empty() const { return count_ == 0; }
    // Also true while it has seen no calm window.
    bool AreHigh() const;
    void EndWindow(Bulk bulk);

   private:
    // Bucket 0 ends at 512 microseconds, and every fourth one at twice the time.
    static constexpr size_t kBucketsPerDoubling = 4;
    static constexpr size_t kBuckets = 64;
    static constexpr size_t kMarginBuckets = 3;
    using Histogram = std::array<double, kBuckets>;

    static size_t BucketOf(Duration took);
    static std::optional<size_t> BucketOfP99(const Histogram& calls);  // nullopt: it is empty

    double count_ = 0;  // in this window
    Histogram window_ = {};
    Histogram calm_ = {};         // of windows with little or no bulk work; older ones weigh less
    Histogram undisturbed_ = {};  // the same, of those with none
  };

  uint64_t rate_ = kRateMax;
  Instant window_begun_;
  uint64_t spent_ = 0;  // in this window
  bool rebalancing_ = false;
  Latencies calls_;
  Latencies parts_;
};

// How long work of that cost takes at that rate.
inline Duration TimeAtRate(uint64_t cost, uint64_t rate) {
  return Duration(static_cast<int64_t>(cost * 1'000'000 / rate));
}

}  // namespace gyre
