// What one commit changes, in the terms that the Merkle trees and the row counts need.
#pragma once

#include <cstdint>
#include <span>
#include <vector>

#include "storage/merkle/sums_codec.h"
#include "storage/row_write.h"

namespace gyre {

// The net change of one leaf.
struct LeafChange {
  uint32_t keyspace = 0;
  uint32_t leaf = 0;
  RowHash sum = {};  // the hashes of the new rows, minus those of the old ones
  int64_t rows = 0;
  int64_t bytes = 0;  // of keys and records
};

struct CommitChange {
  std::span<const RowWrite> rows;  // The caller of the commit owns them.
  std::vector<LeafChange> leaves;  // LeafChangesOf(rows)
  SumsNote note = {};              // MerkleIndex::Prepare sets it. It may have no keyspaces.
};

// Ordered by keyspace and leaf, with each leaf once. Hints are left out, and so is a leaf whose sum stays the
// same. REQUIRES: the other row keys are whole (ParseRowKey).
std::vector<LeafChange> LeafChangesOf(std::span<const RowWrite> rows);

}  // namespace gyre
