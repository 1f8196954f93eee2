// What one run of a restore has done with the selected keys, or what a dry run would do.
#pragma once

#include <cstdint>
#include <map>
#include <string>

namespace gyre::backup {

struct KeyCounts {
  uint64_t written = 0;
  uint64_t kept = 0;       // The cluster had them, perhaps from an interrupted run, and they stay.
  uint64_t differing = 0;  // The cluster had another value or expiry. They also count as kept or as written.
  uint64_t expired = 0;    // They have expired since the backup, and count as nothing else.
  bool operator==(const KeyCounts&) const = default;

  uint64_t keys() const { return written + kept; }
};

// By the keyspace's name in the cluster.
using CountsByKeyspace = std::map<std::string, KeyCounts>;

inline KeyCounts TotalOf(const CountsByKeyspace& counts) {
  KeyCounts total;
  for (const auto& [keyspace, each] : counts) {
    total.written += each.written;
    total.kept += each.kept;
    total.differing += each.differing;
    total.expired += each.expired;
  }
  return total;
}

}  // namespace gyre::backup
