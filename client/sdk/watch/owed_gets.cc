// When each listed key is got.
#include "client/sdk/watch/owed_gets.h"

#include <cassert>

namespace gyre {
inline namespace sdk_v1 {

void OwedGets::Plan(Keys::iterator key, TimePoint time) {
  auto& queue = by_time_[key->second.queue()];
  if (const auto before = std::exchange(key->second.due, time)) queue.erase({*before, key->first});
  queue.emplace(time, key->first);
}

void OwedGets::Listed(TimePoint now, const std::string& key, uint32_t replicas, TimePoint since) {
  const auto [place, is_new] = keys_.try_emplace(key);
  Owed& owed = place->second;
  if (is_new) {
    owed.age = ages_.insert(since);
    Plan(place, now + gather_);
  }
  if (++owed.entries == 1) owed.next_since = since;
  if (owed.entries == replicas && !owed.busy && owed.due > now) Plan(place, now);
}

std::string OwedGets::TakeNext(Queue queue) {
  assert(!by_time_[queue].empty());
  std::string key(by_time_[queue].begin()->second);
  by_time_[queue].erase(by_time_[queue].begin());
  ++under_way_[queue];
  Owed& owed = keys_.at(key);
  owed.due.reset();
  owed.entries = 0;
  owed.busy = true;
  return key;
}

OwedGets::Keys::iterator OwedGets::EndGet(const std::string& key) {
  const auto place = keys_.find(key);
  assert(place != keys_.end());
  assert(!place->second.due);
  --under_way_[place->second.queue()];
  return place;
}

void OwedGets::Succeeded(TimePoint now, const std::string& key) {
  const auto place = EndGet(key);
  Owed& owed = place->second;
  owed.failing_since.reset();
  ages_.erase(owed.age);
  if (owed.entries > 0) {
    owed.age = ages_.insert(owed.next_since);
    return Plan(place, now + gather_);
  }
  keys_.erase(place);
}

TimePoint::duration OwedGets::Failed(TimePoint now, const std::string& key, std::chrono::milliseconds pause) {
  const auto place = EndGet(key);
  const TimePoint since = place->second.failing_since.value_or(now);
  place->second.failing_since = since;
  Plan(place, now + pause);
  return now - since;
}

void OwedGets::Abandoned(TimePoint now, const std::string& key) { Plan(EndGet(key), now); }

void OwedGets::Clear(Queue queue) {
  for (const auto& [due, key] : std::exchange(by_time_[queue], {}))
    ages_.erase(keys_.extract(std::string(key)).mapped().age);
}

}  // namespace sdk_v1
}  // namespace gyre
