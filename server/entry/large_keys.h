// The largest values that clients have sent to this node of late.
#pragma once

#include <absl/synchronization/mutex.h>
#include <algorithm>
#include <string>
#include <vector>

#include "server/core/base/time.h"
#include "server/core/message/call.h"
#include "storage/format/row_key.h"

namespace gyre {

// Threads: any. A call that is no large put takes no lock.
class LargeKeys {
 public:
  static constexpr size_t kBytesMin = size_t{16} << 10;
  static constexpr size_t kPlaces = 16;
  static constexpr Duration kKept = Seconds(3600);

  struct Large {
    std::string keyspace;
    std::string key;
    size_t bytes = 0;
    Instant at;
  };

  void Note(const Call& call, Instant now) {
    const auto* const put = std::get_if<PutCall>(&call);
    if (put == nullptr || put->value.size() < kBytesMin) return;
    if (put->key.size() > kKeyBytesMax || put->keyspace.size() > KeyspaceSpec::kNameBytesMax) return;
    const absl::MutexLock lock(&mutex_);
    std::erase_if(keys_, [&](const Large& each) {
      return now - each.at > kKept || (each.key == put->key && each.keyspace == put->keyspace);
    });
    keys_.insert(std::ranges::lower_bound(keys_, put->value.size(), std::greater<>(), &Large::bytes),
                 {put->keyspace, put->key, put->value.size(), now});
    if (keys_.size() > kPlaces) keys_.pop_back();
  }

  // The largest first.
  std::vector<Large> Look(Instant now) {
    const absl::MutexLock lock(&mutex_);
    std::erase_if(keys_, [&](const Large& each) { return now - each.at > kKept; });
    return keys_;
  }

 private:
  absl::Mutex mutex_;
  std::vector<Large> keys_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace gyre
