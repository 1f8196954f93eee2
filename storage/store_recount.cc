// Counting leaves from their rows: to end doubt, to verify, and for ranges that cut leaves.
#include <algorithm>
#include <cassert>
#include <set>
#include <utility>

#include "storage/format/row_key.h"
#include "storage/store.h"

namespace gyre {

// Calls `counted` with the sum of each leaf of `leaves`, in order, until at least `rows_max` rows were read
// and the leaf that held the last of them is whole; within a large one it stops, and the next count of that
// goes on there. After an error the leaves before `next` are counted; that one may be unreadable.
Store::Count Store::CountLeaves(uint32_t keyspace, LeafRange leaves, uint64_t rows_max,
                                absl::FunctionRef<void(uint32_t leaf, const RowHash& sum)> counted) {
  assert(leaves.first < leaves.last);
  Count count{.status = absl::OkStatus(), .rows = 0, .next = leaves.first};
  constexpr uint64_t kToEndOfLeaf = 1024;
  auto& begun = sums_.at(keyspace)->begun;
  Sums::Begun from = {.next = RowKeyFloor(keyspace, MerkleTree::FloorOf(leaves.first))};
  auto before = begun.extract(leaves.first);
  if (before) from = before.mapped();
  RowHash sum = from.sum;
  const auto count_until = [&](uint32_t leaf) {
    for (; count.next < leaf; ++count.next) {
      counted(count.next, sum);
      sum = RowHash{};
    }
  };
  bool stopped = false;
  const KeyRange range{
      .begin = from.next,
      .end = RowKeyCeiling(keyspace, MerkleTree::FloorOf(leaves.last - 1) | (UINT64_MAX >> 16))};
  count.status = engine_.Scan(Table::kRows, range, [&](std::string_view key, std::string_view record) {
    RowKeyParts parts;
    if (!ParseRowKey(key, parts)) return true;
    const uint32_t leaf = MerkleTree::LeafOf(parts.token);
    if (leaf != count.next) {
      count_until(leaf);
      stopped = count.cost >= rows_max || begun.contains(leaf);
    } else if (count.cost > rows_max && count.cost - rows_max >= kToEndOfLeaf) {
      begun[leaf] = {std::string(key), sum};
      stopped = true;
    }
    if (stopped) return false;
    count.cost += CostOfRow(record);
    sum += HashRow(key, record);
    ++count.rows;
    return true;
  });
  if (count.status.ok() && !stopped) count_until(leaves.last);
  // Who tries again must meet the error again, and not begin the leaf anew for ever.
  if (!count.status.ok() && count.next == leaves.first) begun.insert(std::move(before));
  return count;
}

// Recounts the run of leaves in doubt that starts with `first`. Returns what it cost.
uint64_t Store::RecountRun(uint32_t keyspace, Sums& sums, uint32_t first, uint64_t rows_max) {
  const auto settle = [&](uint32_t leaf, const RowHash& sum) { sums.tree->Settle(leaf, sum); };
  uint32_t last = first + 1;
  while (last < kMerkleLeaves && sums.tree->in_doubt().Contains(last) && !sums.unreadable.Contains(last))
    ++last;
  const Count run = CountLeaves(keyspace, {.first = first, .last = last}, rows_max, settle);
  if (run.status.ok()) return run.cost;
  // The error may lie in a later leaf than the one that was being read.
  const Count single = CountLeaves(keyspace, {.first = run.next, .last = run.next + 1}, rows_max, settle);
  if (!single.status.ok()) sums.unreadable.Insert(run.next);
  return run.cost + single.cost;
}

bool Store::RecountSome(size_t rows_max) {
  assert(rows_max > 0);
  if (CountCollectible(rows_max)) return true;
  uint64_t cost = 0;  // of rows and seeks
  for (auto& [keyspace, sums] : sums_) {
    if (dropping_.contains(keyspace)) continue;
    const LeafSet& in_doubt = sums->tree->in_doubt();
    for (uint32_t leaf = in_doubt.Next(0); leaf < kMerkleLeaves; leaf = in_doubt.Next(leaf)) {
      if (sums->unreadable.Contains(leaf)) {
        ++leaf;
        continue;
      }
      if (cost >= rows_max) return true;
      cost += kCostOfSeek + RecountRun(keyspace, *sums, leaf, rows_max - cost);
    }
  }
  for (auto& [keyspace, sums] : sums_) {
    if (sums->partitions && sums->partitions->counting()) {
      if (cost < rows_max) cost += sums->partitions->CountSome(engine_, *sums->tree, rows_max - cost);
      PublishTotals(keyspace);
      if (sums->partitions->counting()) return true;
    }
    if (!sums->census.counting() || dropping_.contains(keyspace)) continue;
    if (cost >= rows_max) return true;
    cost += CountRows(keyspace, *sums, rows_max - cost);
    if (sums->census.counting()) return true;
  }
  return false;
}

// Goes on with the census. Returns what its rows and seeks cost.
uint64_t Store::CountRows(uint32_t keyspace, Sums& sums, uint64_t cost_max) {
  uint64_t cost = 0;
  while (cost < cost_max && sums.census.counting()) {
    const std::optional<uint32_t> leaf = sums.census.NextLeaf(*sums.tree);
    if (!leaf) break;
    RowTotals totals;
    const KeyRange range{.begin = RowKeyFloor(keyspace, MerkleTree::FloorOf(*leaf)),
                         .end = RowKeyCeiling(keyspace, MerkleTree::FloorOf(*leaf) | (UINT64_MAX >> 16))};
    const auto count = [&](std::string_view key, std::string_view record) {
      ++totals.rows;
      cost += CostOfRow(record);
      totals.bytes += key.size() + record.size();
      return true;
    };
    if (engine_.Scan(Table::kRows, range, count).ok()) {
      sums.census.Count(*leaf, totals);
    } else {
      sums.census.PassOver(*leaf);
    }
    cost += kCostOfSeek;
  }
  PublishTotals(keyspace);
  return cost;
}

void Store::PublishTotals(uint32_t keyspace) {
  const auto sums = sums_.find(keyspace);
  std::optional<RowTotals> totals = sums == sums_.end() ? std::nullopt : sums->second->census.totals();
  bool exact = sums == sums_.end() || sums->second->census.exact();
  if (sums != sums_.end() && sums->second->partitions) {
    totals = sums->second->partitions->totals();
    exact = sums->second->partitions->stale().empty();
  }
  absl::MutexLock lock(&totals_mutex_);
  if (exact) {
    inexact_.erase(keyspace);
  } else {
    inexact_.insert(keyspace);
  }
  if (totals) {
    totals_[keyspace] = *totals;
  } else {
    totals_.erase(keyspace);
  }
}

absl::StatusOr<Store::Verification> Store::Verify() {
  Verifying verifying;
  while (VerifySome(verifying, UINT64_MAX)) {
  }
  if (!verifying.first_error.ok()) return verifying.first_error;
  return verifying.found;
}

bool Store::VerifySome(Verifying& verifying, uint64_t rows_max) {
  assert(rows_max > 0);
  if (!std::exchange(verifying.begun, true)) {
    // What is behind a place that cannot be read may be all of a keyspace.
    verifying.first_error = ListKeyspaces([this](uint32_t keyspace) { SumsOf(keyspace); });
    all_listed_ = verifying.first_error.ok();
  }
  const bool whole = verifying.leaf == kMerkleLeaves;
  auto next = whole ? sums_.upper_bound(verifying.keyspace) : sums_.lower_bound(verifying.keyspace);
  while (next != sums_.end() && dropping_.contains(next->first)) ++next;
  if (next == sums_.end()) {
    // What is on disk leads to the wrong sums. Should this fail, the next note says which leaves these are.
    if (verifying.found.differences > 0) SaveSums().IgnoreError();
    return false;
  }
  if (next->first != verifying.keyspace) verifying.leaf = 0;
  verifying.keyspace = next->first;
  VerifyLeaves(*next->second, verifying, rows_max);
  verifying.ahead = {};
  if (verifying.leaf == kMerkleLeaves) return true;
  const auto& begun = next->second->begun;
  verifying.ahead = {begun.contains(verifying.leaf)
                         ? begun.at(verifying.leaf).next
                         : RowKeyFloor(next->first, MerkleTree::FloorOf(verifying.leaf)),
                     RowKeyCeiling(next->first, UINT64_MAX)};
  return true;
}

void Store::AbandonVerifying(const Verifying& verifying) {
  // In a leaf that is in doubt, the recount still needs the position.
  const auto sums = sums_.find(verifying.keyspace);
  if (sums != sums_.end() && verifying.leaf < kMerkleLeaves &&
      !sums->second->tree->in_doubt().Contains(verifying.leaf))
    sums->second->begun.erase(verifying.leaf);
  if (verifying.found.differences > 0) SaveSums().IgnoreError();  // as at the end of VerifySome
}

// Goes on with the keyspace of `verifying`.
void Store::VerifyLeaves(Sums& sums, Verifying& verifying, uint64_t rows_max) {
  MerkleTree& tree = *sums.tree;
  Verification& found = verifying.found;
  uint32_t& next = verifying.leaf;
  if (next == 0) sums.unreadable.Clear();
  const auto compare = [&](uint32_t leaf, const RowHash& exact) {
    const std::optional<RowHash> claimed = tree.SumOfLeaf(leaf);
    ++found.leaves;
    if (claimed == exact) return;
    if (claimed && !verifying.corrects) {
      ++found.differences;
      return;
    }
    sums.Doubt(leaf);
    tree.Settle(leaf, exact);
    if (!claimed) return;
    blocks_.Forget(verifying.keyspace);
    ++found.differences;
    sums.unannounced.Insert(leaf);
  };
  const auto count = [&](LeafRange leaves) {
    const Count counted = CountLeaves(verifying.keyspace, leaves, rows_max, compare);
    found.rows += counted.rows;
    verifying.cost += counted.cost;
    next = counted.next;
    return counted.status;
  };
  if (count({.first = next, .last = kMerkleLeaves}).ok()) return;
  // The error may lie in a later leaf than the one that was being read.
  if (absl::Status status = count({.first = next, .last = next + 1}); !status.ok()) {
    if (verifying.first_error.ok()) verifying.first_error = std::move(status);
    sums.Doubt(next);
    blocks_.Forget(verifying.keyspace);
    sums.unreadable.Insert(next);
    ++next;
  }
}

absl::Status Store::AddEdges(RangeSum& sum, uint64_t& budget) {
  while (!sum.edges.empty() && budget > 0) {
    KeyRange& edge = sum.edges.back();
    const absl::StatusOr<std::vector<RowBlocks::Block>> blocks = blocks_.Cut(edge, SIZE_MAX, budget);
    if (!blocks.ok()) return blocks.status();
    budget -= std::min(budget, kCostOfSeek);
    for (const RowBlocks::Block& block : *blocks) sum.inner += block.sum;
    if (!blocks->empty()) edge.begin = blocks->back().end;
    if (edge.begin >= edge.end) sum.edges.pop_back();
  }
  return absl::OkStatus();
}

absl::StatusOr<Store::RangeSum> Store::SumWithoutEdges(uint32_t keyspace, uint64_t begin, uint64_t end) {
  RangeSum sum;
  const MerkleTree* tree = Tree(keyspace);
  if (tree == nullptr) {
    if (all_listed_) return sum;
    tree = SumsOf(keyspace).tree.get();
  }
  absl::Status status;
  if (begin == end) {
    status = AddSpan(keyspace, *tree, {}, sum);
  } else if (begin < end) {
    status = AddSpan(keyspace, *tree, {.first = begin + 1, .last = end}, sum);
  } else {  // around the end of the ring: up to the last token, and on from the first
    status = AddSpan(keyspace, *tree, {.first = 0, .last = end}, sum);
    if (begin != UINT64_MAX)
      status.Update(AddSpan(keyspace, *tree, {.first = begin + 1, .last = UINT64_MAX}, sum));
  }
  if (!status.ok()) return status;
  return sum;
}

absl::Status Store::AddSpan(uint32_t keyspace, const MerkleTree& tree, TokenSpan span, RangeSum& sum) const {
  assert(span.first <= span.last);
  constexpr uint64_t kWithinLeaf = UINT64_MAX >> 16;
  LeafRange whole{.first = MerkleTree::LeafOf(span.first), .last = MerkleTree::LeafOf(span.last) + 1};
  const bool cut_first = (span.first & kWithinLeaf) != 0;
  const bool cut_last = (span.last & kWithinLeaf) != kWithinLeaf;
  if (whole.last - whole.first == 1 && (cut_first || cut_last)) {
    AddEdge(keyspace, span, sum);
    return absl::OkStatus();
  }
  if (cut_first) ++whole.first;
  if (cut_last) --whole.last;

  const std::optional<RowHash> inner = tree.SumOfLeaves(whole);
  if (!inner) {
    return absl::UnavailableError("Merkle hashes of keyspace " + std::to_string(keyspace) +
                                  " are still being recomputed from its rows; ask again later");
  }
  sum.inner += *inner;
  if (cut_first) AddEdge(keyspace, {.first = span.first, .last = span.first | kWithinLeaf}, sum);
  if (cut_last) AddEdge(keyspace, {.first = span.last & ~kWithinLeaf, .last = span.last}, sum);
  return absl::OkStatus();
}

}  // namespace gyre
