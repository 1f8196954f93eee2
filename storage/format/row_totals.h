// How many rows there are of something, and how much they weigh.
#pragma once

#include <cstdint>

namespace gyre {

struct RowTotals {
  uint64_t rows = 0;   // tombstones included
  uint64_t bytes = 0;  // of row keys and records, as they travel; not what they take on disk
  bool operator==(const RowTotals&) const = default;
};

// The rows of one token, where they are many: a large partition.
struct TokenTotals {
  uint32_t keyspace = 0;
  uint64_t token = 0;
  RowTotals totals;
  bool operator==(const TokenTotals&) const = default;
};

}  // namespace gyre
