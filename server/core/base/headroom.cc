// The rate of bulk work, from the latency of calls.
#include "server/core/base/headroom.h"

#include <bit>
#include <numeric>
#include <utility>

namespace gyre {
namespace {

constexpr double kSlowShareMax = 0.01;
constexpr double kCalmKept = 15.0 / 16;  // at each calm window, so it remembers about four seconds

}  // namespace

size_t Headroom::Latencies::BucketOf(Micros took) {
  constexpr int kFirstBits = 9;
  const auto micros = static_cast<uint64_t>(std::max<int64_t>(took.value, 0));
  const auto bits = static_cast<int>(std::bit_width(micros));
  if (bits <= kFirstBits) return 0;
  const size_t quarter = (micros >> (bits - 3)) % kBucketsPerDoubling;
  return std::min(1 + static_cast<size_t>(bits - kFirstBits - 1) * kBucketsPerDoubling + quarter,
                  kBuckets - 1);
}

bool Headroom::Latencies::AreHigh() const {
  const double calm_calls = std::accumulate(calm_.begin(), calm_.end(), 0.0);
  if (calm_calls == 0) return true;
  size_t p99 = kBuckets - 1;
  double above = calm_[p99];
  while (p99 > 0 && above <= kSlowShareMax * calm_calls) above += calm_[--p99];
  double slow = 0;
  for (size_t bucket = p99 + kBucketsPerDoubling; bucket < kBuckets; ++bucket) slow += window_[bucket];
  return slow > kSlowShareMax * count_;
}

void Headroom::Latencies::EndWindow(bool calm) {
  if (empty()) return;
  for (size_t bucket = 0; calm && bucket < kBuckets; ++bucket)
    calm_[bucket] = calm_[bucket] * kCalmKept + window_[bucket];
  window_ = {};
  count_ = 0;
}

void Headroom::Tick(Micros now, bool calls_wait) {
  if (now - window_begun_ < kWindow) return;
  const Micros lasted = now - std::exchange(window_begun_, now);
  const uint64_t used = std::exchange(spent_, 0) * 1000 / static_cast<uint64_t>(lasted.value / 1000);
  // What is slow at the lowest rate is slow for reasons of its own, such as more load.
  const bool calm = used == 0 || rate_ == kRateMin;
  const Latencies& watched = calls_.empty() && !calls_wait ? parts_ : calls_;
  uint64_t next = 4 * rate_;
  if (watched.empty() ? calls_wait : watched.AreHigh()) {
    next = std::min(rate_, used) / 2;
  } else if (!watched.empty()) {
    next =
        std::min(rate_ + rate_ / 8, 2 * used);  // a rate that was not used says nothing of what clients bear
  }
  rate_ = std::clamp(next, kRateMin, kRateMax);
  calls_.EndWindow(calm);
  parts_.EndWindow(calm);
}

}  // namespace gyre
