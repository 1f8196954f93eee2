// The gets that a watcher owes: for each entry of a list, one that is sent after it, and succeeds.
#pragma once

#include <array>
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

  // Keys whose last get has failed wait apart, so that they hold up no others.
  enum Queue : uint8_t { kFirstTries, kRetries };

  // The wait ends early when there is an entry for each of the key's `replicas`, unless the key is busy.
  // `since`: from when on the program should have had this change.
  void Listed(TimePoint now, const std::string& key, uint32_t replicas, TimePoint since);
  // The key whose get is due first. It counts as under way until one of the next three. REQUIRES: one waits.
  std::string TakeNext(Queue queue);
  void Succeeded(TimePoint now, const std::string& key);
  // The get is owed again, after `pause`. Returns for how long gets of this key have failed.
  TimePoint::duration Failed(TimePoint now, const std::string& key, std::chrono::milliseconds pause);
  // Its answer will not be used, so the get is owed again.
  void Abandoned(TimePoint now, const std::string& key);
  // Forgets the keys that wait in this queue.
  void Clear(Queue queue);

  size_t under_way(Queue queue) const { return under_way_[queue]; }
  size_t size(Queue queue) const { return by_time_[queue].size() + under_way_[queue]; }
  TimePoint next_due(Queue queue) const {
    return by_time_[queue].empty() ? TimePoint::max() : by_time_[queue].begin()->first;
  }
  // The earliest `since` of all entries that still await their get; max: there is none.
  TimePoint oldest() const { return ages_.empty() ? TimePoint::max() : *ages_.begin(); }

 private:
  struct Owed {
    std::optional<TimePoint> due;  // unset: its get is under way
    uint32_t entries = 0;          // since its last get was sent
    bool busy = false;             // it has had a get already
    std::optional<TimePoint> failing_since;
    std::multiset<TimePoint>::iterator age;
    TimePoint next_since;  // The `since` of the first of `entries`.

    Queue queue() const { return failing_since ? kRetries : kFirstTries; }
  };
  using Keys = std::map<std::string, Owed>;
  void Plan(Keys::iterator key, TimePoint time);
  Keys::iterator EndGet(const std::string& key);

  const std::chrono::milliseconds gather_;
  Keys keys_;
  std::array<std::set<std::pair<TimePoint, std::string_view>>, 2> by_time_;  // its keys lie in keys_
  std::array<size_t, 2> under_way_ = {};
  std::multiset<TimePoint> ages_;  // One for each key.
};

}  // namespace sdk_v1
}  // namespace gyre
