// Keeping, counting and saving the sizes of partitions. The bytes are in storage/FORMAT.md.
#include "storage/counts/partition_census.h"

#include <algorithm>

#include "storage/format/bytes.h"
#include "storage/format/row_key.h"

namespace gyre {
namespace {

constexpr uint8_t kCensusFormatWithoutDead = 1;
constexpr uint8_t kCensusFormat = 2;
constexpr uint64_t kClockStepMsMax = 60'000;
// Dead rows fill a partition at so many times its limits, and never below kDeadLimitsMin.
constexpr uint64_t kDeadPerLive = 10;
constexpr RowTotals kDeadLimitsMin = {.rows = 1'000'000, .bytes = 1 << 30};

// Of a number that may have wrapped.
uint64_t AtLeastZero(uint64_t number) { return static_cast<int64_t>(number) < 0 ? 0 : number; }

// 1: at the nearer limit.
double ShareOf(uint64_t rows, uint64_t bytes, RowTotals limits) {
  return std::max(static_cast<double>(AtLeastZero(rows)) / static_cast<double>(limits.rows),
                  static_cast<double>(AtLeastZero(bytes)) / static_cast<double>(limits.bytes));
}

}  // namespace

PartitionCensus::PartitionCensus(uint32_t keyspace, RowTotals limits, const MerkleTree& tree,
                                 std::string_view saved)
    : keyspace_(keyspace), limits_(limits) {
  for (uint32_t leaf = 0; leaf < kMerkleLeaves; ++leaf) {
    if (tree.SumOfLeaf(leaf) != RowHash{}) Doubt(leaf);
  }
  if (CheckAndStrip(saved)) Decode(saved, tree);
}

std::string PartitionCensus::Encode(const MerkleTree& tree) const {
  ByteWriter out(0);
  out.Byte(kCensusFormat);
  out.Varint(now_ms_);
  for (uint32_t index = 0; index < kMerkleLeaves; ++index) {
    const auto leaf = leaves_.find(index);
    if (leaf == leaves_.end()) continue;
    out.Varint(index);
    out.Fixed64(stale_.Contains(index) ? 0 : tree.SumOfLeaf(index).value_or(RowHash{}).low);
    for (const RowTotals& totals : {leaf->second.all, leaf->second.most}) {
      out.Varint(totals.rows);
      out.Varint(totals.bytes);
    }
    auto large = large_.lower_bound(MerkleTree::FloorOf(index));
    const auto end = large_.upper_bound(MerkleTree::LastTokenOf(index));
    for (out.Varint(static_cast<uint64_t>(std::distance(large, end))); large != end; ++large) {
      const auto& [token, each] = *large;
      for (const uint64_t number : {token, each.rows, each.bytes, each.sum.high, each.sum.low})
        out.Fixed64(number);
      out.LengthPrefixed(each.key);
      out.Byte(each.dead ? 1 : 0);
      if (each.dead) each.dead->Encode(out);
    }
  }
  return out.Finish();
}

void PartitionCensus::Decode(std::string_view saved, const MerkleTree& tree) {
  ByteReader in(saved);
  const uint8_t format = in.Byte();
  if (format != kCensusFormat && format != kCensusFormatWithoutDead) return;
  const bool with_dead = format == kCensusFormat;
  if (with_dead) now_ms_ = in.Varint();
  while (in.ok() && !in.AtEnd()) {
    const uint64_t index = in.Varint();
    const uint64_t sum = in.Fixed64();
    const auto leaf = static_cast<uint32_t>(index);
    Walk walk = {.leaf = leaf,
                 .small = {.all = {in.Varint(), in.Varint()}, .most = {in.Varint(), in.Varint()}}};
    for (size_t left = in.Count(41); left > 0 && in.ok(); --left) {
      const uint64_t token = in.Fixed64();
      walk.large[token] = {{in.Fixed64(), in.Fixed64(), {in.Fixed64(), in.Fixed64()}},
                           std::string(in.LengthPrefixed())};
      if (with_dead && in.Byte() == 1) walk.large[token].dead = DeadRows::Decode(in);
      if (MerkleTree::LeafOf(token) != leaf) in.Fail();
    }
    if (!in.ok() || index >= kMerkleLeaves) return;
    Finish(std::move(walk));
    if (sum == 0 || tree.SumOfLeaf(leaf).value_or(RowHash{}).low != sum) Doubt(leaf);
  }
}

void PartitionCensus::SetLimits(RowTotals limits) {
  limits_ = limits;
  PassTime(now_ms_);
}

void PartitionCensus::PassTime(uint64_t now_ms) {
  // After a clock that was far ahead, live rows have been counted as dead.
  const bool set_back = now_ms + kClockStepMsMax < now_ms_;
  now_ms_ = set_back ? now_ms : std::max(now_ms_, now_ms);
  if (set_back) walk_.reset();
  for (auto& [token, large] : large_) {
    if (set_back) large.dead.reset();
    if (large.dead) large.dead->PassTime(now_ms_);
    Judge(token, large);
  }
  if (!walk_) return;
  for (auto& [token, large] : walk_->large) {
    if (large.dead) large.dead->PassTime(now_ms_);
  }
}

// Whether it is full, and whether it is near enough to that for its dead rows to be counted.
void PartitionCensus::Judge(uint64_t token, const Large& large) {
  const double fullness = FullnessOf(large);
  SetFull(token, fullness >= 1);
  const uint32_t leaf = MerkleTree::LeafOf(token);
  if (!large.dead && fullness >= 2 * kLarge && !IsUnreadable(leaf)) grown_.Insert(leaf);
}

void PartitionCensus::Apply(std::string_view row_key, const RecordBytes& before, const RecordBytes& after) {
  const RowTally change = RowTally::OfChange(row_key, before, after);
  const auto change_large = [&](Large& large) {
    large += change;
    if (large.dead && after) large.dead->Add(row_key, *after, now_ms_);
    if (large.dead && before) large.dead->Remove(row_key, *before, now_ms_);
  };
  RowKeyParts parts;
  ParseRowKey(row_key, parts);
  const uint32_t index = MerkleTree::LeafOf(parts.token);
  totals_ += change;
  Leaf& leaf = leaves_[index];
  if (const auto large = large_.find(parts.token); large != large_.end()) {
    change_large(large->second);
    Judge(parts.token, large->second);
    if (WeightOf(large->second.rows, large->second.bytes) < kLarge / 2) {
      Absorb(leaf, large->second);
      large_.erase(large);
    }
  } else {
    Change(leaf, change);
    if (HasGrown(leaf) && !IsUnreadable(index)) grown_.Insert(index);
  }
  // What is not read yet will be met as it is on disk.
  if (!walk_ || walk_->leaf != index || row_key >= walk_->next) return;
  if (const auto large = walk_->large.find(parts.token); large != walk_->large.end()) {
    change_large(large->second);
  } else {
    Change(walk_->small, change);
  }
}

void PartitionCensus::Change(Leaf& leaf, const RowTally& change) {
  leaf.all = {leaf.all.rows + change.rows, leaf.all.bytes + change.bytes};
  leaf.most = {std::min(leaf.most.rows + AtLeastZero(change.rows), leaf.all.rows),
               std::min(leaf.most.bytes + AtLeastZero(change.bytes), leaf.all.bytes)};
}

void PartitionCensus::Absorb(Leaf& leaf, const RowTally& token) {
  leaf.all = {leaf.all.rows + token.rows, leaf.all.bytes + token.bytes};
  leaf.most = {std::max(leaf.most.rows, token.rows), std::max(leaf.most.bytes, token.bytes)};
}

// The more small partitions a leaf has, the dearer it is to read, and the longer that waits.
bool PartitionCensus::HasGrown(const Leaf& leaf) const {
  return WeightOf(leaf.most.rows, leaf.most.bytes) >=
         std::clamp(WeightOf(leaf.all.rows, leaf.all.bytes) / 2, 2 * kLarge, 0.5);
}

// What decides whether a partition gets numbers of its own. Plans and sums need those long before the limit.
double PartitionCensus::WeightOf(uint64_t rows, uint64_t bytes) const {
  return std::max(ShareOf(rows, bytes, limits_), ShareOf(rows, bytes, kLimitsOfRelease02));
}

double PartitionCensus::FullnessOf(const Large& partition) const {
  const RowTotals dead = partition.dead ? partition.dead->totals() : RowTotals{};
  const RowTotals dead_limits = {std::max(kDeadPerLive * limits_.rows, kDeadLimitsMin.rows),
                                 std::max(kDeadPerLive * limits_.bytes, kDeadLimitsMin.bytes)};
  return std::max(ShareOf(partition.rows - dead.rows, partition.bytes - dead.bytes, limits_),
                  ShareOf(dead.rows, dead.bytes, dead_limits));
}

RowTotals PartitionCensus::totals() const { return {AtLeastZero(totals_.rows), AtLeastZero(totals_.bytes)}; }

void PartitionCensus::SetFull(uint64_t token, bool full) {
  full_changed_ |= full ? full_.insert(token).second : full_.erase(token) > 0;
}

void PartitionCensus::Doubt(uint32_t leaf) {
  stale_.Insert(leaf);
  due_.Insert(leaf);
  if (walk_ && walk_->leaf == leaf) walk_.reset();
}

uint64_t PartitionCensus::CountSome(Engine& engine, const MerkleTree& tree, uint64_t cost_max) {
  uint64_t cost = 0;
  for (; cost < cost_max && counting(); ++cost) {
    if (!walk_) {  // round the ring, so that each has its turn
      const LeafSet& waiting = grown_.empty() ? due_ : grown_;
      const uint32_t next = waiting.Next(last_read_ + 1);
      last_read_ = next < kMerkleLeaves ? next : waiting.Next(0);
      walk_ = Walk{.leaf = last_read_, .next = RowKeyFloor(keyspace_, MerkleTree::FloorOf(last_read_))};
    }
    Walk& walk = *walk_;
    bool whole = true;
    const auto take = [&](std::string_view row_key, std::string_view record) {
      RowKeyParts parts;
      if (!ParseRowKey(row_key, parts)) return true;
      if (!walk.large.contains(parts.token)) {
        EndToken(walk);
        walk.large[parts.token] = {{}, std::string(parts.key), DeadRows()};
      }
      Large& partition = walk.large.rbegin()->second;
      partition += RowTally::Of(row_key, record);
      if (partition.dead) partition.dead->Add(row_key, record, now_ms_);
      cost += CostOfRow(record);
      whole = cost < cost_max;
      if (!whole) walk.next = std::string(row_key) + '\0';
      return whole;
    };
    const bool empty = tree.SumOfLeaf(walk.leaf) == RowHash{};
    if (!empty && !engine
                       .Scan(Table::kRows,
                             {walk.next, RowKeyCeiling(keyspace_, MerkleTree::LastTokenOf(walk.leaf))}, take)
                       .ok()) {
      stale_.Insert(walk.leaf);
      due_.Erase(walk.leaf);
      grown_.Erase(walk.leaf);
      walk_.reset();
    } else if (whole) {
      EndToken(walk);
      Finish(std::move(walk));
      walk_.reset();
    }
    if (!empty) cost += kCostOfSeek;
  }
  return cost;
}

void PartitionCensus::EndToken(Walk& walk) const {
  if (walk.large.empty()) return;
  const auto last = std::prev(walk.large.end());
  if (ShareOf(last->second.rows, last->second.bytes, limits_) < kLarge / 2) last->second.dead.reset();
  if (WeightOf(last->second.rows, last->second.bytes) >= kLarge) return;
  Absorb(walk.small, last->second);
  walk.large.erase(last);
}

// What was read takes the place of what was believed.
void PartitionCensus::Finish(Walk walk) {
  const Leaf before = std::exchange(leaves_[walk.leaf], walk.small);
  totals_ += {walk.small.all.rows - before.all.rows, walk.small.all.bytes - before.all.bytes};
  if (walk.small.all.rows == 0 && walk.large.empty()) leaves_.erase(walk.leaf);
  const auto end = large_.upper_bound(MerkleTree::LastTokenOf(walk.leaf));
  for (auto large = large_.lower_bound(MerkleTree::FloorOf(walk.leaf)); large != end;
       large = large_.erase(large)) {
    totals_ -= large->second;
    SetFull(large->first, false);
  }
  for (const auto& [token, large] : walk.large) {
    totals_ += large;
    SetFull(token, FullnessOf(large) >= 1);
  }
  large_.merge(walk.large);
  for (LeafSet* const leaves : {&stale_, &due_, &grown_}) leaves->Erase(walk.leaf);
  if (HasGrown(walk.small)) grown_.Insert(walk.leaf);
}

}  // namespace gyre
