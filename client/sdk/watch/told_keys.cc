// Hashes of keys and of their states.
#include "client/sdk/watch/told_keys.h"

#include <utility>

#include "ring/token.h"

namespace gyre {
inline namespace sdk_v1 {

// A state is its writes, and not its context. The context also changes when a tombstone is collected.
bool ToldKeys::IsNews(const std::string& key, const GetResult& state, bool may_hold_others) {
  uint64_t writes = 0;
  for (const Value& value : state.values)
    writes += TokenOf(value.dot).value ^ TokenOf(value.bytes).value << 1;
  const uint64_t name = TokenOf(key).value;
  if (const auto known = states_.find(name); known != states_.end())
    return std::exchange(known->second, writes) != writes;
  // The first get after a new key's first entry may not find it yet.
  if (complete_ && !may_hold_others && !state.found()) return false;
  states_.emplace(name, writes);
  in_order_.push_back(name);
  if (in_order_.size() > kKeysMax) {
    states_.erase(in_order_.front());
    in_order_.pop_front();
    complete_ = false;
  }
  return true;
}

}  // namespace sdk_v1
}  // namespace gyre
