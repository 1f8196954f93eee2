// The rate of bulk work, from the latency of calls.
#include "server/core/base/headroom.h"

#include <bit>
#include <numeric>
#include <utility>

namespace gyre {
namespace {

constexpr double kSlowShareMax = 0.01;
constexpr double kShareAboveP99Max = 0.04;  // one call in a hundred is above it anyway, and windows vary
constexpr double kCalmKept = 15.0 / 16;     // at each calm window, so it remembers about four seconds

}  // namespace

size_t Headroom::Latencies::BucketOf(Duration took) {
  constexpr int kFirstBits = 9;
  const auto micros = static_cast<uint64_t>(std::max<int64_t>(took.count(), 0));
  const auto bits = static_cast<int>(std::bit_width(micros));
  if (bits <= kFirstBits) return 0;
  const size_t quarter = (micros >> (bits - 3)) % kBucketsPerDoubling;
  return std::min(1 + static_cast<size_t>(bits - kFirstBits - 1) * kBucketsPerDoubling + quarter,
                  kBuckets - 1);
}

std::optional<size_t> Headroom::Latencies::BucketOfP99(const Histogram& calls) {
  const double all = std::accumulate(calls.begin(), calls.end(), 0.0);
  if (all == 0) return std::nullopt;
  size_t p99 = kBuckets - 1;
  double above = calls[p99];
  while (p99 > 0 && above <= kSlowShareMax * all) above += calls[--p99];
  return p99;
}

bool Headroom::Latencies::AreHigh() const {
  const std::optional<size_t> calm = BucketOfP99(calm_);
  if (!calm) return true;
  const size_t undisturbed = BucketOfP99(undisturbed_).value_or(*calm);
  const auto calls_from = [&](size_t bucket) {
    return std::accumulate(window_.begin() + std::min(bucket, kBuckets), window_.end(), 0.0);
  };
  return calls_from(*calm + kMarginBuckets) > kSlowShareMax * count_ ||
         calls_from(std::max(undisturbed + kMarginBuckets, *calm + 1)) > kShareAboveP99Max * count_;
}

void Headroom::Latencies::EndWindow(Bulk bulk) {
  if (empty()) return;
  const auto learn = [&](Histogram& calls) {
    for (size_t bucket = 0; bucket < kBuckets; ++bucket)
      calls[bucket] = calls[bucket] * kCalmKept + window_[bucket];
  };
  if (bulk != Bulk::kMuch) learn(calm_);
  if (bulk == Bulk::kNone) learn(undisturbed_);
  window_ = {};
  count_ = 0;
}

void Headroom::Tick(Instant now, bool calls_wait) {
  if (now - window_begun_ < kWindow) return;
  const Duration lasted = now - std::exchange(window_begun_, now);
  const uint64_t used = std::exchange(spent_, 0) * 1000 / static_cast<uint64_t>(WholeMillis(lasted));
  // What is slow at the lowest rate is slow for reasons of its own, such as more load.
  Bulk bulk = used == 0 || rate_ == kRateMin ? Bulk::kLittle : Bulk::kMuch;
  if (used == 0 && !rebalancing_) bulk = Bulk::kNone;
  const Latencies& watched = calls_.empty() && !calls_wait ? parts_ : calls_;
  uint64_t next = 4 * rate_;
  if (watched.empty() ? calls_wait : watched.AreHigh()) {
    next = std::min(rate_, used) / 2;
  } else if (!watched.empty()) {
    next =
        std::min(rate_ + rate_ / 8, 2 * used);  // a rate that was not used says nothing of what clients bear
  }
  rate_ = std::clamp(next, kRateMin, kRateMax);
  calls_.EndWindow(bulk);
  parts_.EndWindow(bulk);
}

}  // namespace gyre
