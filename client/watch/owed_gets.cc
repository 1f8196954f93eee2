// When each listed key is got.
#include "client/watch/owed_gets.h"

#include <cassert>

namespace gyre {
inline namespace sdk_v1 {

void OwedGets::Plan(Keys::iterator key, TimePoint time) {
  if (const auto before = std::exchange(key->second.due, time)) by_time_.erase({*before, key->first});
  by_time_.emplace(time, key->first);
}

void OwedGets::Listed(TimePoint now, const std::string& key, uint32_t replicas) {
  const auto [place, is_new] = keys_.try_emplace(key);
  Owed& owed = place->second;
  if (is_new) Plan(place, now + gather_);
  ++owed.entries;
  if (owed.entries == replicas && !owed.busy && owed.due > now) Plan(place, now);
}

std::string OwedGets::TakeNext() {
  assert(!by_time_.empty());
  std::string key(by_time_.begin()->second);
  by_time_.erase(by_time_.begin());
  Owed& owed = keys_.at(key);
  owed.due.reset();
  owed.entries = 0;
  owed.busy = true;
  return key;
}

void OwedGets::Succeeded(TimePoint now, const std::string& key) {
  const auto place = keys_.find(key);
  assert(place != keys_.end());
  place->second.failing_since.reset();
  if (place->second.entries > 0) return Plan(place, now + gather_);
  keys_.erase(place);
}

TimePoint::duration OwedGets::Failed(TimePoint now, const std::string& key, std::chrono::milliseconds pause) {
  const auto place = keys_.find(key);
  assert(place != keys_.end());
  Plan(place, now + pause);
  const TimePoint since = place->second.failing_since.value_or(now);
  place->second.failing_since = since;
  return now - since;
}

void OwedGets::Clear() {
  by_time_.clear();
  keys_.clear();
}

}  // namespace sdk_v1
}  // namespace gyre
