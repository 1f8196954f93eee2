// Passes each event to the keyspace's census, and publishes the totals.
#include "storage/counts/row_counts.h"

#include <algorithm>
#include <cassert>
#include <functional>
#include <memory>

#include "storage/format/row_key.h"
#include "storage/row_cost.h"

namespace gyre {
namespace {

std::string CensusKey(uint32_t keyspace) { return "partitions/" + std::to_string(keyspace); }

// Each returns nullptr for the other kind of census.
auto* AsRows(auto& census) { return std::get_if<RowCensus>(&census); }
auto* AsPartitions(auto& census) { return std::get_if<PartitionCensus>(&census); }

}  // namespace

RowCounts::RowCounts(Engine& engine, const MerkleIndex& merkle) : engine_(engine), merkle_(merkle) {
  for (const auto& [keyspace, tree] : merkle.trees()) {
    censuses_.try_emplace(keyspace);
    Publish(keyspace);
  }
}

std::map<uint32_t, RowTotals> RowCounts::totals() const {
  const absl::MutexLock lock(&mutex_);
  return totals_;
}

bool RowCounts::totals_are_exact() const {
  const absl::MutexLock lock(&mutex_);
  return inexact_.empty();
}

bool RowCounts::never_held(uint32_t keyspace) const {
  const absl::MutexLock lock(&mutex_);
  return merkle_.is_complete() && !totals_.contains(keyspace) && !inexact_.contains(keyspace);
}

void RowCounts::PassTime(uint64_t now_ms) {
  for (auto& [keyspace, census] : censuses_) {
    if (auto* const partitions = AsPartitions(census)) partitions->PassTime(now_ms);
  }
}

bool RowCounts::CountsPartitions() const {
  return std::ranges::any_of(censuses_, [](const auto& each) {
    const auto* const partitions = AsPartitions(each.second);
    return partitions != nullptr && partitions->counting();
  });
}

std::optional<std::vector<std::string>> RowCounts::TakeFullPartitions() {
  bool has_changed = false;
  for (auto& [keyspace, census] : censuses_) {
    if (auto* const partitions = AsPartitions(census)) has_changed |= partitions->TakeFullChanged();
  }
  if (!has_changed) return std::nullopt;
  std::vector<std::string> floors;
  for (const auto& [keyspace, census] : censuses_) {
    const auto* const partitions = AsPartitions(census);
    if (partitions == nullptr) continue;
    for (const uint64_t token : partitions->full()) floors.push_back(RowKeyFloor(keyspace, token));
  }
  return floors;
}

std::vector<LargePartition> RowCounts::LargestPartitions() const {
  constexpr size_t kListedMax = 16;
  std::vector<LargePartition> largest;
  for (const auto& [keyspace, census] : censuses_) {
    const auto* const partitions = AsPartitions(census);
    if (partitions == nullptr) continue;
    for (const auto& [token, large] : partitions->large()) {
      const double fullness = partitions->FullnessOf(large);
      if (largest.size() == kListedMax && fullness <= largest.back().fullness) continue;
      largest.insert(std::ranges::upper_bound(largest, fullness, std::greater<>(), &LargePartition::fullness),
                     {{keyspace, token, {large.rows, large.bytes}}, large.key, fullness});
      if (largest.size() > kListedMax) largest.pop_back();
    }
  }
  return largest;
}

std::vector<TokenSum> RowCounts::SumsOfLargePartitions(uint32_t keyspace, TokenInterval tokens) const {
  const auto* const partitions = AsPartitions(censuses_.at(keyspace));
  if (partitions == nullptr || partitions->stale().Contains(MerkleTree::LeafOf(tokens.first))) return {};
  std::vector<TokenSum> sums;
  const auto end = partitions->large().upper_bound(tokens.last);
  for (auto large = partitions->large().lower_bound(tokens.first); large != end; ++large)
    sums.push_back({large->first, large->second.sum});
  return sums;
}

void RowCounts::OnKeyspaceAdded(uint32_t keyspace) {
  const auto [added, is_new] = censuses_.try_emplace(keyspace);
  assert(is_new && censuses_.size() == merkle_.trees().size());
  if (merkle_.is_complete()) std::get<RowCensus>(added->second).StartEmpty();
}

void RowCounts::OnPartitioned(uint32_t keyspace, RowTotals limits) {
  Census& census = censuses_.at(keyspace);
  if (auto* const partitions = AsPartitions(census)) return partitions->SetLimits(limits);
  census.emplace<PartitionCensus>(keyspace, limits, merkle_.trees().at(keyspace).sums(),
                                  engine_.Get(Table::kMeta, CensusKey(keyspace)).value_or(""));
  Publish(keyspace);
}

void RowCounts::OnCommit(const CommitChange& change) {
  if (std::ranges::any_of(censuses_, [](const auto& each) { return AsPartitions(each.second) != nullptr; })) {
    for (const RowWrite& row : change.rows) {
      RowKeyParts parts;
      ParseRowKey(row.row_key, parts);
      const auto census = censuses_.find(parts.keyspace);
      if (auto* const partitions = census == censuses_.end() ? nullptr : AsPartitions(census->second))
        partitions->Apply(row.row_key, row.before, row.after);
    }
  }
  for (const LeafChange& each : change.leaves) {
    if (auto* const rows = AsRows(censuses_.at(each.keyspace)))
      rows->Apply(each.leaf, {each.rows, each.bytes});
  }
  for (const KeyspaceNote& each : change.note.keyspaces) Publish(each.keyspace);
}

void RowCounts::OnLeafDoubted(uint32_t keyspace, uint32_t leaf) {
  if (auto* const partitions = AsPartitions(censuses_.at(keyspace))) partitions->Doubt(leaf);
}

void RowCounts::OnEngineResumed() {
  for (auto& [keyspace, census] : censuses_) {
    const LeafSet& suspect = merkle_.trees().at(keyspace).suspect();
    if (auto* const rows = AsRows(census); rows != nullptr && !suspect.empty()) rows->StartCount();
    for (uint32_t leaf = suspect.Next(0); leaf < kMerkleLeaves; leaf = suspect.Next(leaf + 1))
      OnLeafDoubted(keyspace, leaf);
  }
}

void RowCounts::OnDropBegun(uint32_t keyspace) {
  censuses_.at(keyspace).emplace<RowCensus>();
  Publish(keyspace);
}

void RowCounts::OnDropFailed(uint32_t keyspace) {
  if (auto* const rows = AsRows(censuses_.at(keyspace))) rows->StartCount();
}

void RowCounts::OnDropped(uint32_t keyspace) {
  censuses_.erase(keyspace);
  assert(censuses_.size() == merkle_.trees().size());
  const absl::MutexLock lock(&mutex_);
  totals_.erase(keyspace);
  inexact_.erase(keyspace);
}

void RowCounts::AddSnapshot(uint32_t keyspace, std::vector<EngineWrite>& batch) {
  auto* const partitions = AsPartitions(censuses_.at(keyspace));
  if (partitions == nullptr) return;
  batch.push_back(
      {Table::kMeta, CensusKey(keyspace),
       std::make_shared<const std::string>(partitions->Encode(merkle_.trees().at(keyspace).sums()))});
  partitions->Retry();
}

EngineWrite RowCounts::ErasureOfSnapshot(uint32_t keyspace) {
  return {Table::kMeta, CensusKey(keyspace), nullptr};
}

bool RowCounts::RecountSome(uint64_t cost_max, uint64_t cost) {
  for (auto& [keyspace, census] : censuses_) {
    const KeyspaceTree& tree = merkle_.trees().at(keyspace);
    if (auto* const partitions = AsPartitions(census); partitions != nullptr && partitions->counting()) {
      if (cost < cost_max) cost += partitions->CountSome(engine_, tree.sums(), cost_max - cost);
      Publish(keyspace);
      if (partitions->counting()) return true;
    } else if (auto* const rows = AsRows(census);
               rows != nullptr && rows->counting() && !tree.is_dropping()) {
      if (cost >= cost_max) return true;
      cost += SampleRows(keyspace, *rows, cost_max - cost);
      Publish(keyspace);
      if (rows->counting()) return true;
    }
  }
  return false;
}

uint64_t RowCounts::SampleRows(uint32_t keyspace, RowCensus& census, uint64_t cost_max) {
  uint64_t cost = 0;
  while (cost < cost_max && census.counting()) {
    const std::optional<uint32_t> leaf = census.NextLeaf(merkle_.trees().at(keyspace).sums());
    if (!leaf) break;
    RowTotals totals;
    const KeyRange range = {.begin = RowKeyFloor(keyspace, MerkleTree::FloorOf(*leaf)),
                            .end = RowKeyCeiling(keyspace, MerkleTree::LastTokenOf(*leaf))};
    const auto count = [&](std::string_view key, std::string_view record) {
      ++totals.rows;
      cost += CostOfRow(record);
      totals.bytes += key.size() + record.size();
      return true;
    };
    if (engine_.Scan(Table::kRows, range, count).ok()) {
      census.Count(*leaf, totals);
    } else {
      census.PassOver(*leaf);
    }
    cost += kCostOfSeek;
  }
  return cost;
}

void RowCounts::Publish(uint32_t keyspace) {
  const Census& census = censuses_.at(keyspace);
  const auto* const rows = AsRows(census);
  const std::optional<RowTotals> totals = rows != nullptr ? rows->totals() : AsPartitions(census)->totals();
  const bool is_exact = rows != nullptr ? rows->exact() : AsPartitions(census)->stale().empty();
  const absl::MutexLock lock(&mutex_);
  if (is_exact) {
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

}  // namespace gyre
