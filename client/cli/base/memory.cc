// Keys and contexts by when they were last used.
#include "client/cli/base/memory.h"

#include <algorithm>

namespace gyre::cli {

void Memory::Saw(const std::string& keyspace, const std::string& key, const std::string& context) {
  Set(keyspace, key, context.empty() ? ContextOf(keyspace, key).value_or("") : context);
}

void Memory::ForgetContext(const std::string& keyspace, const std::string& key) {
  if (ContextOf(keyspace, key)) Set(keyspace, key, "");
}

void Memory::ForgetContextsIn(const std::string& keyspace) {
  for (const Seen& seen : Since(0)) {
    if (keyspace.empty() || seen.keyspace == keyspace) ForgetContext(seen.keyspace, seen.key);
  }
}

void Memory::Set(const std::string& keyspace, const std::string& key, const std::string& context) {
  const std::pair name(keyspace, key);
  if (const auto place = places_.find(name); place != places_.end()) seen_.erase(place->second);
  seen_.push_front({keyspace, key, context, ++last_});
  places_[name] = seen_.begin();
  if (seen_.size() <= kKeysMax) return;
  places_.erase({seen_.back().keyspace, seen_.back().key});
  seen_.pop_back();
}

std::optional<std::string> Memory::ContextOf(const std::string& keyspace, const std::string& key) const {
  const auto place = places_.find({keyspace, key});
  if (place == places_.end() || place->second->context.empty()) return std::nullopt;
  return place->second->context;
}

std::vector<std::string> Memory::keys() const {
  std::vector<std::string> keys;
  for (const Seen& seen : seen_) keys.push_back(seen.key);
  return keys;
}

std::vector<Memory::Seen> Memory::Since(uint64_t number) const {
  std::vector<Seen> since;
  for (const Seen& seen : seen_) {
    if (seen.number <= number) break;
    since.push_back(seen);
  }
  std::ranges::reverse(since);
  return since;
}

}  // namespace gyre::cli
