// The rate of bulk work, from the latency of calls.
#include "server/core/base/headroom.h"

#include <bit>
#include <utility>

namespace gyre {
namespace {

constexpr double kSlowShareMax = 0.01;
constexpr double kMeanGrowthMax = 1.5;
constexpr double kMeanMicrosMin = 512;   // a quicker mean is never too slow
constexpr double kManyCalls = 32;        // in a window; the mean of fewer is mostly chance
constexpr double kCalmKept = 15.0 / 16;  // at each calm window, so it remembers about four seconds

}  // namespace

size_t Headroom::BucketOf(Micros took) {
  constexpr int kFirstBits = 9;
  const auto micros = static_cast<uint64_t>(std::max<int64_t>(took.value, 0));
  const auto bits = static_cast<int>(std::bit_width(micros));
  if (bits <= kFirstBits) return 0;
  const size_t quarter = (micros >> (bits - 3)) % kBucketsPerDoubling;
  return std::min(1 + static_cast<size_t>(bits - kFirstBits - 1) * kBucketsPerDoubling + quarter,
                  kBuckets - 1);
}

void Headroom::CallEnded(Micros took) {
  ++window_.buckets[BucketOf(took)];
  ++window_.count;
  window_.micros += static_cast<double>(took.value);
}

// Also where it does not know yet how long their calls take when it is calm.
bool Headroom::ClientsSuffer() const {
  if (calm_.count == 0) return true;
  const double mean_max = std::max(kMeanGrowthMax * calm_.micros / calm_.count, kMeanMicrosMin);
  if (window_.count >= kManyCalls && window_.micros / window_.count > mean_max) return true;
  size_t p99 = kBuckets - 1;
  double above = calm_.buckets[p99];
  while (p99 > 0 && above <= kSlowShareMax * calm_.count) above += calm_.buckets[--p99];
  double slow = 0;
  for (size_t bucket = p99 + kBucketsPerDoubling; bucket < kBuckets; ++bucket)
    slow += window_.buckets[bucket];
  return slow > kSlowShareMax * window_.count;
}

void Headroom::LearnCalm() {
  for (size_t bucket = 0; bucket < kBuckets; ++bucket)
    calm_.buckets[bucket] = calm_.buckets[bucket] * kCalmKept + window_.buckets[bucket];
  calm_.count = calm_.count * kCalmKept + window_.count;
  calm_.micros = calm_.micros * kCalmKept + window_.micros;
}

void Headroom::Tick(Micros now, bool calls_wait) {
  if (now - window_begun_ < kWindow) return;
  const Micros lasted = now - std::exchange(window_begun_, now);
  const uint64_t used = std::exchange(spent_, 0) * 1000 / static_cast<uint64_t>(lasted.value / 1000);
  // A few good windows among bad ones are no recovery.
  if (used == 0 || rate_ > 4 * kRateMin) at_lowest_since_ = now;
  if (window_.count == 0) {
    if (!calls_wait && now <= clients_expected_until_) return;
    rate_ = std::clamp(calls_wait ? std::min(rate_, used) / 2 : 4 * rate_, kRateMin, kRateMax);
    return;
  }
  if (window_.count >= kManyCalls) clients_expected_until_ = now + kClientsReturnWithin;
  const bool suffer = ClientsSuffer();
  const bool knows_little = rate_ == kRateMin && calm_.count < kManyCalls;
  if (used == 0 || knows_little || now - at_lowest_since_ > kNewNormalAfter) LearnCalm();
  // A rate that was not used says nothing of what clients would bear.
  const uint64_t next = suffer ? std::min(rate_, used) / 2 : std::min(rate_ + rate_ / 8, 2 * used);
  rate_ = std::clamp(next, kRateMin, kRateMax);
  window_ = {};
}

}  // namespace gyre
