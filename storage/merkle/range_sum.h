// The sum of the rows in a token range, which is what two replicas compare.
//
// A range rarely begins or ends at the border of a leaf. The tree has the sum of the whole leaves within it.
// The two parts of leaves at its ends are its *edges*, whose rows may have to be read. That is a separate
// step, so that another thread than the committing one can wait for the disk.
#pragma once

#include <absl/functional/function_ref.h>
#include <absl/status/statusor.h>
#include <cstdint>
#include <vector>

#include "storage/engine.h"
#include "storage/merkle/merkle.h"
#include "storage/merkle/row_blocks.h"

namespace gyre {

struct RangeSum {
  RowHash inner;                // of all rows of the range that lie in no edge
  std::vector<KeyRange> edges;  // Each lies within one leaf.
};

// Both ends are included.
struct TokenInterval {
  uint64_t first = 0;
  uint64_t last = UINT64_MAX;
};

// The sum of all rows of one token.
struct TokenSum {
  uint64_t token = 0;
  RowHash sum;
};
// Returns the sums that are known without reading, for some tokens of an interval within one leaf, in order.
using KnownTokenSums = absl::FunctionRef<std::vector<TokenSum>(TokenInterval)>;

// For the tokens in (begin, end]. If the two are equal, that is the whole ring. It reads nothing.
// Returns UNAVAILABLE while a leaf that lies wholly in the range is in doubt.
absl::StatusOr<RangeSum> SumOfTokenRange(uint32_t keyspace, const MerkleTree& tree, uint64_t begin,
                                         uint64_t end, KnownTokenSums known);

// Moves rows from `sum.edges` into `sum.inner`, until no edge is left or `budget` (row_cost.h) is used up.
// Any thread may call it. Errors: as Engine::Scan.
absl::Status AddEdges(RowBlocks& blocks, RangeSum& sum, uint64_t& budget);

}  // namespace gyre
