// The Merkle sums of all rows as they were at one moment, for who reads an engine's snapshot of that moment:
// where a sum is as it was, so are the rows, to the byte.
//
// Threads: one at a time. Memory: 1 MiB for each keyspace; 64 KiB for each where there are many.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <vector>

#include "storage/merkle/merkle.h"
#include "storage/store/store.h"

namespace gyre {

class MomentSums {
 public:
  // Takes a millisecond or so for each keyspace. To be called by the store's thread.
  explicit MomentSums(const Store& store);

  // Of the rows of all leaves that tokens from `first` to `last` lie in, both included, and perhaps of some
  // leaves beside them. nullopt: it is not known, for a leaf is in doubt.
  std::optional<RowHash> Around(uint32_t keyspace, uint64_t first, uint64_t last) const;
  // The first and the last token of those that share a sum with `token`.
  uint64_t FirstAround(uint64_t token) const { return token & ~(tokens_per_group() - 1); }
  uint64_t LastAround(uint64_t token) const { return token | (tokens_per_group() - 1); }

 private:
  uint64_t tokens_per_group() const { return (UINT64_MAX / kMerkleLeaves + 1) * leaves_per_group_; }

  struct Sums {
    std::vector<RowHash> below;  // [i]: of all groups of leaves before i
    LeafSet in_doubt;            // groups
  };
  uint32_t leaves_per_group_ = 1;
  std::map<uint32_t, Sums> keyspaces_;
};

}  // namespace gyre
