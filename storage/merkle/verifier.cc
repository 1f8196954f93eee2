// Chooses the next leaves, and compares them with their rows.
#include "storage/merkle/verifier.h"

#include <cassert>
#include <optional>

#include "storage/format/row_key.h"

namespace gyre {

void Verifier::OnKeyspacesListed(absl::Status status) {
  assert(needs_listing_);
  needs_listing_ = false;
  first_error_ = std::move(status);
}

Verifier::Step Verifier::VerifySome(Engine& engine, MerkleIndex& index, uint64_t cost_max,
                                    WrongSums wrong_sums) {
  assert(cost_max > 0 && !needs_listing_);
  const MerkleIndex::Trees& trees = index.trees();
  auto next = leaf_ == kMerkleLeaves ? trees.upper_bound(keyspace_) : trees.lower_bound(keyspace_);
  while (next != trees.end() && next->second.is_dropping()) ++next;
  if (next == trees.end()) return {};
  if (next->first != keyspace_) leaf_ = 0;
  keyspace_ = next->first;

  Step step = {.has_more = true, .changed_leaves = VerifyLeaves(engine, index, cost_max, wrong_sums)};
  ahead_ = {};
  if (leaf_ < kMerkleLeaves) ahead_ = {next->second.ScanStartOf(leaf_), RowKeyCeiling(keyspace_, UINT64_MAX)};
  return step;
}

std::vector<uint32_t> Verifier::VerifyLeaves(Engine& engine, MerkleIndex& index, uint64_t cost_max,
                                             WrongSums wrong_sums) {
  KeyspaceTree& tree = index.tree(keyspace_);
  if (leaf_ == 0) tree.OnVerificationBegun();
  std::vector<uint32_t> changed;
  const auto compare = [&](uint32_t leaf, const RowHash& exact) {
    const std::optional<RowHash> claimed = tree.sums().SumOfLeaf(leaf);
    ++findings_.leaves;
    if (claimed == exact) return;
    if (claimed) {
      ++findings_.differences;
      if (wrong_sums == WrongSums::kOnlyCount) return;
      index.blocks().Forget(keyspace_);
    }
    tree.OnExactSumFound(leaf, exact);
    changed.push_back(leaf);
  };
  const auto scan_until = [&](uint32_t last) {
    const KeyspaceTree::ScanResult result =
        tree.Scan(engine, {.first = leaf_, .last = last}, cost_max, compare);
    findings_.rows += result.rows;
    cost_ += result.cost;
    leaf_ = result.next;
    return result.status;
  };
  if (scan_until(kMerkleLeaves).ok()) return changed;
  // The error may lie in a later leaf than the one that was being read.
  if (const absl::Status status = scan_until(leaf_ + 1); !status.ok()) {
    first_error_.Update(status);
    tree.OnUnreadable(leaf_);
    index.blocks().Forget(keyspace_);
    changed.push_back(leaf_++);
  }
  return changed;
}

void Verifier::Abandon(MerkleIndex& index) const {
  if (index.Find(keyspace_) != nullptr && leaf_ < kMerkleLeaves)
    index.tree(keyspace_).OnVerificationAbandoned(leaf_);
}

}  // namespace gyre
