// The gets that a watcher owes: for each entry of a list, one that is sent after it, and succeeds.
#pragma once

#include <chrono>
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <utility>

#include "gyre/connection.h"

namespace gyre {
inline namespace sdk_v1 {

// A key has one get under way at a time, so its states are told in order. Not thread-safe.
class OwedGets {
 public:
  // `gather`: how long an entry waits for further ones of its key.
  explicit OwedGets(std::chrono::milliseconds gather) : gather_(gather) {}

  // The wait ends early when there is an entry for each of the key's `replicas`, unless the key is busy.
  void Listed(TimePoint now, const std::string& key, uint32_t replicas);
  // The key whose get is due first. It counts as under way until Succeeded or Failed. REQUIRES: one waits.
  std::string TakeNext();
  void Succeeded(TimePoint now, const std::string& key);
  // The get is owed again, after `pause`. Returns for how long gets of this key have failed.
  TimePoint::duration Failed(TimePoint now, const std::string& key, std::chrono::milliseconds pause);
  void Clear();

  size_t size() const { return keys_.size(); }
  TimePoint next_due() const { return by_time_.empty() ? TimePoint::max() : by_time_.begin()->first; }

 private:
  struct Owed {
    std::optional<TimePoint> due;  // unset: its get is under way
    uint32_t entries = 0;          // since its last get was sent
    bool busy = false;             // it has had a get already
    std::optional<TimePoint> failing_since;
  };
  using Keys = std::map<std::string, Owed>;
  void Plan(Keys::iterator key, TimePoint time);

  const std::chrono::milliseconds gather_;
  Keys keys_;
  std::set<std::pair<TimePoint, std::string_view>> by_time_;  // its keys lie in keys_
};

}  // namespace sdk_v1
}  // namespace gyre
