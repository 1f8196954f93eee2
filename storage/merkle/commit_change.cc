// Hashes the rows of a commit, and adds the changes up by leaf.
#include "storage/merkle/commit_change.h"

#include <algorithm>
#include <cassert>

#include "storage/format/row_key.h"

namespace gyre {
namespace {

uint64_t PlaceOf(const LeafChange& change) { return uint64_t{change.keyspace} << 32 | change.leaf; }

void Add(LeafChange& total, const LeafChange& change) {
  total.sum += change.sum;
  total.rows += change.rows;
  total.bytes += change.bytes;
}

LeafChange ChangeOfRow(const RowWrite& row) {
  RowKeyParts parts;
  [[maybe_unused]] const bool is_whole = ParseRowKey(row.row_key, parts);
  assert(is_whole);
  LeafChange change = {.keyspace = parts.keyspace, .leaf = MerkleTree::LeafOf(parts.token)};
  if (row.after) {
    change.sum += HashRow(row.row_key, *row.after);
    change.rows += 1;
    change.bytes += static_cast<int64_t>(row.row_key.size() + row.after->size());
  }
  if (row.before) {
    change.sum -= HashRow(row.row_key, *row.before);
    change.rows -= 1;
    change.bytes -= static_cast<int64_t>(row.row_key.size() + row.before->size());
  }
  return change;
}

}  // namespace

std::vector<LeafChange> LeafChangesOf(std::span<const RowWrite> rows) {
  std::vector<LeafChange> changes;
  changes.reserve(rows.size());
  for (const RowWrite& row : rows) {
    if (IsHintKey(row.row_key) || row.before == row.after) continue;
    const LeafChange change = ChangeOfRow(row);
    // Streamed rows come in the order of their leaves, which leaves little to sort.
    if (!changes.empty() && PlaceOf(changes.back()) == PlaceOf(change)) {
      Add(changes.back(), change);
    } else {
      changes.push_back(change);
    }
  }
  std::sort(changes.begin(), changes.end(),
            [](const LeafChange& a, const LeafChange& b) { return PlaceOf(a) < PlaceOf(b); });
  size_t kept = 0;
  for (size_t i = 0; i < changes.size();) {
    LeafChange total = changes[i];
    for (++i; i < changes.size() && PlaceOf(changes[i]) == PlaceOf(total); ++i) Add(total, changes[i]);
    if (total.sum != RowHash{}) changes[kept++] = total;
  }
  changes.resize(kept);
  return changes;
}

}  // namespace gyre
