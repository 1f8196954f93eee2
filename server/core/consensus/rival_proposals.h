// The keys for which another node has recently sent this node a prepare or a row.
//
// Two proposers of one key outbid each other. So a replica coordinates a key only if that key is *quiet*, or
// if it is the key's first replica (coordinator/register_op.h).
#pragma once

#include <cstddef>
#include <functional>
#include <string_view>
#include <vector>

#include "server/core/base/time.h"

namespace gyre {

// The table has a fixed size, and a later key may take the place of an earlier one. A wrong answer costs a
// lost round, but never correctness. Not thread-safe.
class RivalProposals {
 public:
  static constexpr Duration kQuietAfter = Millis(50);

  void Note(std::string_view row_key, Instant now) {
    entries_.resize(kEntries);
    const size_t hash = std::hash<std::string_view>()(row_key);
    entries_[hash % kEntries] = {hash, now + kQuietAfter};
  }

  bool IsQuiet(std::string_view row_key, Instant now) const {
    if (entries_.empty()) return true;
    const size_t hash = std::hash<std::string_view>()(row_key);
    const Entry& entry = entries_[hash % kEntries];
    return entry.hash != hash || now >= entry.quiet_at;
  }

 private:
  static constexpr size_t kEntries = 4096;
  struct Entry {
    size_t hash = 0;
    Instant quiet_at;
  };

  std::vector<Entry> entries_;
};

}  // namespace gyre
