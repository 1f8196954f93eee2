// Reading blocks beside the commits, and keeping their sums exact.
#include "storage/merkle/row_blocks.h"

#include <algorithm>
#include <iterator>
#include <utility>

#include "storage/format/row_key.h"
#include "storage/format/xxh3.h"
#include "storage/merkle/merkle.h"
#include "storage/row_cost.h"

namespace gyre {
namespace {

// One that has grown to this, as at the end of a queue, is read and cut again.
constexpr uint64_t kOvergrownCost = 8 * RowBlocks::kBlockCost;

uint64_t LeafOfKey(std::string_view row_key) {
  RowKeyParts parts;
  ParseRowKey(row_key, parts);
  return uint64_t{parts.keyspace} << 32 | MerkleTree::LeafOf(parts.token);
}

bool LiesInOneLeaf(const KeyRange& span) {
  RowKeyParts parts;
  return ParseRowKey(span.begin, parts) && parts.keyspace < kCollectKeyspace && span.begin <= span.end &&
         span.end.size() >= kRowKeyPrefixBytes &&
         span.end <= RowKeyCeiling(parts.keyspace, parts.token | (UINT64_MAX >> 16));
}

bool EndsBlock(std::string_view row_key, std::string_view record) {
  return XXH3_64bits(row_key.data(), row_key.size()) % RowBlocks::kBlockCost < CostOfRow(record);
}

size_t MemoryOfBlock(const std::string& begin, const std::string& end) {
  constexpr size_t kOverhead = 140;
  return kOverhead + begin.size() + end.size();
}

}  // namespace

absl::StatusOr<std::vector<RowBlocks::Block>> RowBlocks::Cut(const KeyRange& span, size_t blocks_max,
                                                             uint64_t& budget) {
  if (!LiesInOneLeaf(span)) return absl::InvalidArgumentError("blocks lie within one Merkle leaf");
  std::vector<Block> blocks;
  for (KeyRange rest = span; rest.begin < rest.end && blocks.size() < blocks_max;
       rest.begin = blocks.back().end) {
    if (TakeKept(rest, blocks)) continue;
    if (budget == 0) break;
    absl::Status status = Read(rest, blocks_max - blocks.size(), budget, blocks);
    if (!status.ok()) return status;
  }
  return blocks;
}

absl::StatusOr<RowHash> RowBlocks::Sum(const KeyRange& span, uint64_t& budget) {
  const absl::StatusOr<std::vector<Block>> blocks = Cut(span, SIZE_MAX, budget);
  if (!blocks.ok()) return blocks.status();
  if ((blocks->empty() ? span.begin : blocks->back().end) != span.end) {
    return absl::UnavailableError("a large Merkle leaf is still being read; ask again");
  }
  RowHash sum;
  for (const Block& block : *blocks) sum += block.sum;
  return sum;
}

// The block with which `rest` begins, if it is in memory.
bool RowBlocks::TakeKept(const KeyRange& rest, std::vector<Block>& blocks) {
  const absl::MutexLock lock(&mutex_);
  const auto kept = kept_.find(rest.begin);
  if (kept == kept_.end() || kept->second.end > rest.end) return false;
  kept->second.used = true;
  blocks.push_back({kept->second.end, kept->second.sum});
  return true;
}

// At least one block, and at most up to the next one that is in memory.
absl::Status RowBlocks::Read(const KeyRange& rest, size_t blocks_max, uint64_t& budget,
                             std::vector<Block>& blocks) {
  KeyRange span = rest;
  mutex_.Lock();
  if (const auto next = kept_.upper_bound(span.begin); next != kept_.end())
    span.end = std::min(span.end, next->first);
  const auto reading = readings_.insert(readings_.end(), {span});
  mutex_.Unlock();

  std::vector<Kept> read;
  Kept open;
  bool to_the_end = true;
  absl::Status status = engine_.Scan(Table::kRows, span, [&](std::string_view key, std::string_view record) {
    open.sum += HashRow(key, record);
    open.cost += CostOfRow(record);
    budget -= std::min(budget, CostOfRow(record));
    if (budget > 0 && !EndsBlock(key, record)) return true;
    open.end = std::string(key) + '\0';
    read.push_back(std::exchange(open, {}));
    to_the_end = budget > 0 && read.size() < blocks_max;
    return to_the_end;
  });
  if (to_the_end && (read.empty() || read.back().end < span.end)) {
    open.end = span.end;
    read.push_back(std::move(open));
  }

  const absl::MutexLock lock(&mutex_);
  Reading ended = std::move(*reading);
  readings_.erase(reading);
  if (!status.ok()) return status;
  std::ranges::sort(ended.changed);
  for (Kept& block : read) {
    blocks.push_back({block.end, block.sum});
    const auto changed = std::ranges::lower_bound(ended.changed, span.begin);
    const bool exact = !ended.forgotten && (changed == ended.changed.end() || *changed >= block.end);
    if (exact) Keep(span.begin, std::move(block));
    span.begin = blocks.back().end;
  }
  Evict();
  return absl::OkStatus();
}

void RowBlocks::Committing() {
  const absl::MutexLock lock(&mutex_);
  ++batch_;
}

void RowBlocks::Committed(std::span<const RowWrite> rows) {
  const absl::MutexLock lock(&mutex_);
  if (kept_.empty() && readings_.empty()) return;
  for (const RowWrite& row : rows) {
    for (Reading& reading : readings_) {
      if (row.row_key >= reading.span.begin && row.row_key < reading.span.end)
        reading.changed.push_back(row.row_key);
    }
    if (blocks_of_leaf_.contains(LeafOfKey(row.row_key))) Change(row);
  }
}

void RowBlocks::Change(const RowWrite& row) {
  const auto behind = kept_.upper_bound(row.row_key);
  if (behind == kept_.begin() || std::prev(behind)->second.end <= row.row_key) return;
  Kept& block = std::prev(behind)->second;
  if (row.after) block.sum += HashRow(row.row_key, *row.after);
  if (row.before) block.sum -= HashRow(row.row_key, *row.before);
  block.cost += (row.after ? CostOfRow(*row.after) : 0) - (row.before ? CostOfRow(*row.before) : 0);
  // A block that was read while the engine took this batch may have had the change already.
  if (block.batch == batch_ || block.cost > kOvergrownCost) Erase(std::prev(behind));
}

void RowBlocks::Forget(uint32_t keyspace) {
  const KeyRange all = {RowKeyFloor(keyspace, 0), RowKeyCeiling(keyspace, UINT64_MAX)};
  const absl::MutexLock lock(&mutex_);
  EraseOverlapping(all);
  for (Reading& reading : readings_) {
    if (reading.span.begin >= all.begin && reading.span.begin < all.end) reading.forgotten = true;
  }
}

void RowBlocks::Keep(const std::string& begin, Kept block) {
  EraseOverlapping({begin, block.end});
  block.batch = batch_;
  bytes_ += MemoryOfBlock(begin, block.end);
  ++blocks_of_leaf_[LeafOfKey(begin)];
  kept_.emplace(begin, std::move(block));
}

void RowBlocks::EraseOverlapping(const KeyRange& span) {
  auto block = kept_.upper_bound(span.begin);
  if (block != kept_.begin() && std::prev(block)->second.end > span.begin) --block;
  while (block != kept_.end() && block->first < span.end) block = Erase(block);
}

RowBlocks::KeptBlocks::iterator RowBlocks::Erase(KeptBlocks::iterator block) {
  bytes_ -= MemoryOfBlock(block->first, block->second.end);
  const auto leaf = blocks_of_leaf_.find(LeafOfKey(block->first));
  if (--leaf->second == 0) blocks_of_leaf_.erase(leaf);
  return kept_.erase(block);
}

// Those that were not asked for since the last time round go first.
void RowBlocks::Evict() {
  while (bytes_ > bytes_max_) {
    auto block = kept_.upper_bound(hand_);
    if (block == kept_.end()) block = kept_.begin();
    hand_ = block->first;
    if (!std::exchange(block->second.used, false)) Erase(block);
  }
}

}  // namespace gyre
