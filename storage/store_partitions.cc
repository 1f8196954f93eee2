// The store's side of partitions: their census, and leaves that are too large to be read in one step.
#include <algorithm>

#include "storage/format/row_key.h"
#include "storage/store.h"

namespace gyre {

std::string Store::CensusKey(uint32_t keyspace) { return "partitions/" + std::to_string(keyspace); }

void Store::CountPartitions(uint32_t keyspace, RowTotals limits) {
  Sums& sums = SumsOf(keyspace);
  if (sums.partitions != nullptr) return sums.partitions->SetLimits(limits);
  sums.partitions = std::make_unique<PartitionCensus>(
      keyspace, limits, *sums.tree, engine_.Get(Table::kMeta, CensusKey(keyspace)).value_or(""));
  sums.census.StartEmpty();  // its sample would miss a large partition, or count it a thousand times
  PublishTotals(keyspace);
}

void Store::PassTime(uint64_t now_ms) {
  for (auto& [keyspace, sums] : sums_) {
    if (sums->partitions) sums->partitions->PassTime(now_ms);
  }
}

bool Store::CountsPartitions() const {
  return std::ranges::any_of(
      sums_, [](const auto& each) { return each.second->partitions && each.second->partitions->counting(); });
}

void Store::Sums::Doubt(uint32_t leaf) {
  tree->Doubt(leaf);
  begun.erase(leaf);
  if (partitions) partitions->Doubt(leaf);
}

// Of rows that were committed.
void Store::KeepCounts(std::span<const RowWrite> rows) {
  for (const RowWrite& row : rows) {
    RowKeyParts parts;
    ParseRowKey(row.row_key, parts);
    const auto found = sums_.find(parts.keyspace);
    if (found == sums_.end()) continue;
    Sums& sums = *found->second;
    if (sums.partitions) sums.partitions->Apply(row.row_key, row.before, row.after);
    const auto begun = sums.begun.find(MerkleTree::LeafOf(parts.token));
    if (begun != sums.begun.end() && row.row_key < begun->second.next)
      begun->second.sum += RowTally::OfChange(row.row_key, row.before, row.after).sum;
  }
}

std::optional<std::vector<std::string>> Store::TakeFullPartitions() {
  bool changed = false;
  for (const auto& [keyspace, sums] : sums_)
    changed |= sums->partitions && sums->partitions->TakeFullChanged();
  if (!changed) return std::nullopt;
  std::vector<std::string> floors;
  for (const auto& [keyspace, sums] : sums_) {
    if (sums->partitions == nullptr) continue;
    for (const uint64_t token : sums->partitions->full()) floors.push_back(RowKeyFloor(keyspace, token));
  }
  return floors;
}

std::vector<LargePartition> Store::LargestPartitions() const {
  constexpr size_t kTold = 16;
  std::vector<LargePartition> largest;
  for (const auto& [keyspace, sums] : sums_) {
    if (sums->partitions == nullptr) continue;
    for (const auto& [token, large] : sums->partitions->large()) {
      const double fullness = sums->partitions->FullnessOf(large);
      if (largest.size() == kTold && fullness <= largest.back().fullness) continue;
      largest.insert(std::ranges::upper_bound(largest, fullness, std::greater<>(), &LargePartition::fullness),
                     {{keyspace, token, {large.rows, large.bytes}}, large.key, fullness});
      if (largest.size() > kTold) largest.pop_back();
    }
  }
  return largest;
}

// Within one leaf. The sums of large partitions are known, also after a start, so those need not be read.
void Store::AddEdge(uint32_t keyspace, TokenSpan span, RangeSum& sum) const {
  if (Tree(keyspace)->SumOfLeaf(MerkleTree::LeafOf(span.first)) == RowHash{}) return;  // it has no rows
  std::string begin = RowKeyFloor(keyspace, span.first);
  const PartitionCensus* const census = sums_.at(keyspace)->partitions.get();
  if (census != nullptr && !census->stale().Contains(MerkleTree::LeafOf(span.first))) {
    const auto end = census->large().upper_bound(span.last);
    for (auto large = census->large().lower_bound(span.first); large != end; ++large) {
      sum.edges.push_back({std::move(begin), RowKeyFloor(keyspace, large->first)});
      sum.inner += large->second.sum;
      begin = RowKeyCeiling(keyspace, large->first);
    }
  }
  if (std::string end = RowKeyCeiling(keyspace, span.last); begin < end)
    sum.edges.push_back({std::move(begin), std::move(end)});
}

}  // namespace gyre
