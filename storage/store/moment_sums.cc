// Sums of one moment.
#include "storage/store/moment_sums.h"

#include <cassert>

namespace gyre {
namespace {

constexpr size_t kFineKeyspacesMax = 16;  // with more, their sums are of so many leaves each:
constexpr uint32_t kCoarseLeaves = 16;

}  // namespace

MomentSums::MomentSums(const Store& store) {
  const std::vector<uint32_t> keyspaces = store.keyspaces();
  if (keyspaces.size() > kFineKeyspacesMax) leaves_per_group_ = kCoarseLeaves;
  for (const uint32_t keyspace : keyspaces) {
    const MerkleTree* const tree = store.Tree(keyspace);
    if (tree == nullptr) continue;
    Sums& sums = keyspaces_[keyspace];
    const uint32_t groups = kMerkleLeaves / leaves_per_group_;
    sums.below.reserve(groups + 1);
    RowHash sum;
    for (uint32_t group = 0; group < groups; ++group) {
      sums.below.push_back(sum);
      const uint32_t first = group * leaves_per_group_;
      const std::optional<RowHash> one =
          tree->SumOfLeaves({.first = first, .last = first + leaves_per_group_});
      if (!one) sums.in_doubt.Insert(group);
      sum += one.value_or(RowHash{});
    }
    sums.below.push_back(sum);
  }
}

std::optional<RowHash> MomentSums::Around(uint32_t keyspace, uint64_t first, uint64_t last) const {
  assert(first <= last);
  const auto found = keyspaces_.find(keyspace);
  if (found == keyspaces_.end()) return std::nullopt;
  const Sums& sums = found->second;
  const LeafRange groups = {.first = MerkleTree::LeafOf(first) / leaves_per_group_,
                            .last = MerkleTree::LeafOf(last) / leaves_per_group_ + 1};
  if (sums.in_doubt.FirstOf(groups) < groups.last) return std::nullopt;
  RowHash sum = sums.below[groups.last];
  sum -= sums.below[groups.first];
  return sum;
}

}  // namespace gyre
