// Splits a token range into whole leaves and edges.
#include "storage/merkle/range_sum.h"

#include <algorithm>
#include <cassert>
#include <optional>
#include <string>
#include <utility>

#include "storage/format/row_key.h"
#include "storage/row_cost.h"

namespace gyre {
namespace {

struct RangeSummer {
  // REQUIRES: the tokens lie within one leaf.
  void AddEdge(TokenInterval tokens) {
    if (tree.SumOfLeaf(MerkleTree::LeafOf(tokens.first)) == RowHash{}) return;  // It has no rows.
    std::string begin = RowKeyFloor(keyspace, tokens.first);
    for (const TokenSum& each : known(tokens)) {
      sum.edges.push_back({std::move(begin), RowKeyFloor(keyspace, each.token)});
      sum.inner += each.sum;
      begin = RowKeyCeiling(keyspace, each.token);
    }
    if (std::string end = RowKeyCeiling(keyspace, tokens.last); begin < end)
      sum.edges.push_back({std::move(begin), std::move(end)});
  }

  // Returns false if a whole leaf among the tokens is in doubt.
  bool Add(TokenInterval tokens) {
    assert(tokens.first <= tokens.last);
    const uint32_t first_leaf = MerkleTree::LeafOf(tokens.first);
    const uint32_t last_leaf = MerkleTree::LeafOf(tokens.last);
    const bool cuts_first = tokens.first != MerkleTree::FloorOf(first_leaf);
    const bool cuts_last = tokens.last != MerkleTree::LastTokenOf(last_leaf);
    if (first_leaf == last_leaf && (cuts_first || cuts_last)) {
      AddEdge(tokens);
      return true;
    }
    const std::optional<RowHash> whole = tree.SumOfLeaves(
        {.first = cuts_first ? first_leaf + 1 : first_leaf, .last = cuts_last ? last_leaf : last_leaf + 1});
    if (!whole) return false;
    sum.inner += *whole;
    if (cuts_first) AddEdge({tokens.first, MerkleTree::LastTokenOf(first_leaf)});
    if (cuts_last) AddEdge({MerkleTree::FloorOf(last_leaf), tokens.last});
    return true;
  }

  const uint32_t keyspace;
  const MerkleTree& tree;
  const KnownTokenSums known;
  RangeSum sum = {};
};

}  // namespace

absl::StatusOr<RangeSum> SumOfTokenRange(uint32_t keyspace, const MerkleTree& tree, uint64_t begin,
                                         uint64_t end, KnownTokenSums known) {
  RangeSummer summer = {keyspace, tree, known};
  bool is_exact = false;
  if (begin == end) {
    is_exact = summer.Add({});
  } else if (begin < end) {
    is_exact = summer.Add({begin + 1, end});
  } else {  // It wraps around the end of the ring.
    is_exact = summer.Add({0, end}) && (begin == UINT64_MAX || summer.Add({begin + 1, UINT64_MAX}));
  }
  if (is_exact) return std::move(summer.sum);
  return absl::UnavailableError("Merkle hashes of keyspace " + std::to_string(keyspace) +
                                " are still being recomputed from its rows; ask again later");
}

absl::Status AddEdges(RowBlocks& blocks, RangeSum& sum, uint64_t& budget) {
  while (!sum.edges.empty() && budget > 0) {
    KeyRange& edge = sum.edges.back();
    const absl::StatusOr<std::vector<RowBlocks::Block>> read = blocks.Cut(edge, SIZE_MAX, budget);
    if (!read.ok()) return read.status();
    budget -= std::min(budget, kCostOfSeek);
    for (const RowBlocks::Block& block : *read) sum.inner += block.sum;
    if (!read->empty()) edge.begin = read->back().end;
    if (edge.begin >= edge.end) sum.edges.pop_back();
  }
  return absl::OkStatus();
}

}  // namespace gyre
