// The keys that clients ask this node for most, told from a sample of their calls.
//
// The sample is counted in a fixed number of places (Metwally et al., "Efficient computation of frequent and
// top-k elements in data streams", 2005): a key that makes up more than 1/kPlaces of the calls always has
// one. Threads: any.
#pragma once

#include <absl/container/flat_hash_map.h>
#include <absl/synchronization/mutex.h>
#include <array>
#include <atomic>
#include <cstdint>
#include <string>
#include <utility>
#include <vector>

#include "server/core/base/time.h"
#include "server/core/message/call.h"

namespace gyre {

class HotKeys {
 public:
  static constexpr uint64_t kSampleEvery = 32;  // one call of so many, by chance
  static constexpr size_t kPlaces = 256;

  // Both in calls, estimated from the sample.
  struct Hot {
    std::string keyspace;
    std::string key;
    uint64_t calls = 0;
    uint64_t too_many = 0;  // by at most so many it may be too high
  };
  struct Report {
    std::vector<Hot> keys;  // the hottest first
    uint64_t calls = 0;     // of all keys
  };

  // Whether the next call is of the sample. If so, Add counts it.
  bool Samples();
  void Add(const std::string& keyspace, const std::string& key);
  void Forget();

  Report Look() const;

 private:
  struct Count {
    uint64_t calls = 0;
    uint64_t too_many = 0;
  };
  using Key = std::pair<std::string, std::string>;  // keyspace, key

  std::atomic<uint64_t> calls_{0};
  mutable absl::Mutex mutex_;
  absl::flat_hash_map<Key, Count> counts_ ABSL_GUARDED_BY(mutex_);
  uint64_t sampled_ ABSL_GUARDED_BY(mutex_) = 0;
};

// The hot keys of the current period and the one before, so of the last 30 to 60 seconds.
class RecentHotKeys {
 public:
  static constexpr Duration kPeriod = Seconds(30);

  // A call without a key is not counted.
  void Note(const Call& call, Instant now);
  HotKeys::Report Look(Instant now) const;

 private:
  struct Period {
    std::atomic<int64_t> number = 0;
    HotKeys keys;
  };
  std::array<Period, 2> periods_;  // They take turns.
};

}  // namespace gyre
