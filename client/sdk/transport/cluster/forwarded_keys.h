// The linearizable keys whose calls a node has recently forwarded, usually because other clients write them.
//
// The next calls for such a key would be forwarded, too. So they go straight to its first replica.
#pragma once

#include <chrono>
#include <cstddef>
#include <functional>
#include <string_view>
#include <vector>

#include "gyre/connection.h"

namespace gyre {
inline namespace sdk_v1 {

// The table has a fixed size, and a later key may take the place of an earlier one. Keyspaces are not told
// apart. A wrong answer costs only a hop. NOT thread-safe.
class ForwardedKeys {
 public:
  static constexpr std::chrono::seconds kMemory{1};

  void Add(std::string_view key, TimePoint now) {
    entries_.resize(kEntries);
    const size_t hash = std::hash<std::string_view>()(key);
    entries_[hash % kEntries] = {hash, now + kMemory};
  }

  bool Contains(std::string_view key, TimePoint now) const {
    if (entries_.empty()) return false;
    const size_t hash = std::hash<std::string_view>()(key);
    const Entry& entry = entries_[hash % kEntries];
    return entry.hash == hash && now < entry.until;
  }

 private:
  static constexpr size_t kEntries = 1024;
  struct Entry {
    size_t hash = 0;
    TimePoint until;
  };

  std::vector<Entry> entries_;
};

}  // namespace sdk_v1
}  // namespace gyre
