// Keys in the order of their expiry, within a limit of memory.
#include "client/sdk/watch/expiries.h"

#include <algorithm>
#include <iterator>

#include "ring/token.h"

namespace gyre {
inline namespace sdk_v1 {

void Expiries::Set(const std::string& key, uint64_t due_ms) {
  if (due_ms == 0 && by_time_.empty()) return;
  const uint64_t hash = TokenOf(key).value;
  if (const auto known = due_ms_.find(hash); known != due_ms_.end()) {
    if (const auto entry = by_time_.find({known->second, key}); entry != by_time_.end()) Remove(entry);
  }
  if (due_ms == 0) return;
  if (by_time_.emplace(due_ms, key).second) bytes_ += key.size() + kBytesPerKey;
  due_ms_[hash] = due_ms;
  while (bytes_ > bytes_max_) {
    const auto last = std::prev(by_time_.end());
    first_forgotten_ms_ = std::min(first_forgotten_ms_, last->first);
    Remove(last);
  }
}

std::string Expiries::Remove(ByTime::iterator entry) {
  std::string key = std::move(by_time_.extract(entry).value().second);
  due_ms_.erase(TokenOf(key).value);
  bytes_ -= key.size() + kBytesPerKey;
  return key;
}

}  // namespace sdk_v1
}  // namespace gyre
