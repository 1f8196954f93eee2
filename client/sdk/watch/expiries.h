// When the keys that a watcher has reported expire. No node lists an expiry, because it changes no row.
#pragma once

#include <absl/container/btree_set.h>
#include <absl/container/flat_hash_map.h>
#include <cstdint>
#include <string>
#include <utility>

namespace gyre {
inline namespace sdk_v1 {

// Times are the cluster's, in milliseconds. Beyond its limit it forgets the keys that expire last, and the
// watcher has to scan again when the first of those is due. Not thread-safe.
class Expiries {
 public:
  static constexpr size_t kBytesPerKey = 160;  // beside the key itself

  explicit Expiries(size_t bytes_max) : bytes_max_(bytes_max) {}

  // Replaces the key's time. 0: it does not expire.
  void Set(const std::string& key, uint64_t due_ms);
  // These two return UINT64_MAX if there is no such key.
  uint64_t next_due_ms() const { return by_time_.empty() ? UINT64_MAX : by_time_.begin()->first; }
  uint64_t first_forgotten_ms() const { return first_forgotten_ms_; }
  // Removes the key that is due first. REQUIRES: there is one.
  std::string TakeNext() { return Remove(by_time_.begin()); }

 private:
  using ByTime = absl::btree_set<std::pair<uint64_t, std::string>>;
  std::string Remove(ByTime::iterator entry);

  size_t bytes_max_;
  size_t bytes_ = 0;
  ByTime by_time_;
  absl::flat_hash_map<uint64_t, uint64_t> due_ms_;  // by the key's hash
  uint64_t first_forgotten_ms_ = UINT64_MAX;
};

}  // namespace sdk_v1
}  // namespace gyre
