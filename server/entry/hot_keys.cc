// Counts sampled keys in a fixed number of places.
#include "server/entry/hot_keys.h"

#include <algorithm>
#include <map>
#include <tuple>

namespace gyre {
namespace {

// Whether the nth call is of the sample: by chance, so that no rhythm of a client can hide a key.
bool IsSampled(uint64_t n) {
  n = (n ^ (n >> 30)) * 0xbf58476d1ce4e5b9;
  n = (n ^ (n >> 27)) * 0x94d049bb133111eb;
  return (n ^ (n >> 31)) % HotKeys::kSampleEvery == 0;
}

void SortHottestFirst(HotKeys::Report& report) {
  std::sort(report.keys.begin(), report.keys.end(), [](const HotKeys::Hot& a, const HotKeys::Hot& b) {
    return std::tie(b.calls, a.keyspace, a.key) < std::tie(a.calls, b.keyspace, b.key);
  });
}

}  // namespace

bool HotKeys::Samples() { return IsSampled(calls_.fetch_add(1, std::memory_order_relaxed)); }

void HotKeys::Forget() {
  absl::MutexLock lock(&mutex_);
  counts_.clear();
  sampled_ = 0;
}

void HotKeys::Add(const std::string& keyspace, const std::string& key) {
  absl::MutexLock lock(&mutex_);
  ++sampled_;
  Key name(keyspace, key);
  const auto place = counts_.find(name);
  if (place != counts_.end()) {
    ++place->second.calls;
  } else if (counts_.size() < kPlaces) {
    counts_.emplace(std::move(name), Count{.calls = 1});
  } else {
    // It takes the place of the least, and may have been there before as often as that.
    const auto least = std::min_element(counts_.begin(), counts_.end(), [](const auto& a, const auto& b) {
      return a.second.calls < b.second.calls;
    });
    const uint64_t before = least->second.calls;
    counts_.erase(least);
    counts_.emplace(std::move(name), Count{.calls = before + 1, .too_many = before});
  }
}

HotKeys::Report HotKeys::Look() const {
  Report report;
  {
    absl::MutexLock lock(&mutex_);
    report.calls = sampled_ * kSampleEvery;
    for (const auto& [key, count] : counts_) {
      report.keys.push_back({.keyspace = key.first,
                             .key = key.second,
                             .calls = count.calls * kSampleEvery,
                             .too_many = count.too_many * kSampleEvery});
    }
  }
  SortHottestFirst(report);
  return report;
}

void RecentHotKeys::Note(const Call& call, Instant now) {
  const int64_t number = now.time_since_epoch() / kPeriod;
  Period& period = periods_[static_cast<size_t>(number) % 2];
  if (!period.keys.Samples()) return;
  if (period.number.exchange(number) != number) period.keys.Forget();
  std::visit(
      [&](const auto& one) {
        if constexpr (requires { one.key; }) period.keys.Add(one.keyspace, one.key);
      },
      call);
}

HotKeys::Report RecentHotKeys::Look(Instant now) const {
  HotKeys::Report all;
  std::map<std::pair<std::string, std::string>, HotKeys::Hot> by_key;
  for (const Period& period : periods_) {
    if (period.number < now.time_since_epoch() / kPeriod - 1) continue;
    const HotKeys::Report report = period.keys.Look();
    all.calls += report.calls;
    for (const HotKeys::Hot& hot : report.keys) {
      HotKeys::Hot& sum = by_key[{hot.keyspace, hot.key}];
      sum = {hot.keyspace, hot.key, sum.calls + hot.calls, sum.too_many + hot.too_many};
    }
  }
  for (auto& [key, hot] : by_key) all.keys.push_back(std::move(hot));
  SortHottestFirst(all);
  all.keys.resize(std::min(all.keys.size(), HotKeys::kPlaces));
  return all;
}

}  // namespace gyre
