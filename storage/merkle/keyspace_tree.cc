// The events of one tree, and the scans that count its leaves.
#include "storage/merkle/keyspace_tree.h"

#include <cassert>
#include <utility>

#include "storage/format/row_key.h"
#include "storage/row_cost.h"

namespace gyre {

void KeyspaceTree::OnSnapshotLoaded(std::unique_ptr<MerkleTree> sums) {
  assert(sums != nullptr && partial_scans_.empty());
  sums_ = std::move(sums);
  has_snapshot_ = true;
}

void KeyspaceTree::OnNoteReplayed(const KeyspaceNote& note) {
  assert(note.keyspace == keyspace_ && has_snapshot_);
  for (const KeyspaceNote::Delta& delta : note.deltas) sums_->Add(delta.leaf, delta.sum);
  for (const uint16_t leaf : note.in_doubt) sums_->Doubt(leaf);
}

void KeyspaceTree::OnHistoryLost() {
  assert(partial_scans_.empty());
  sums_->DoubtAll();
  has_snapshot_ = false;
}

void KeyspaceTree::OnCommit(const KeyspaceNote& note) {
  assert(note.keyspace == keyspace_ && note.in_doubt.size() == unannounced_.size());
  has_snapshot_ = true;
  unannounced_.Clear();
  for (const KeyspaceNote::Delta& delta : note.deltas) sums_->Expect(delta.leaf);
  for (const KeyspaceNote::Delta& delta : note.deltas) sums_->Add(delta.leaf, delta.sum);
}

void KeyspaceTree::OnRowCommitted(uint32_t leaf, const RowWrite& row) {
  const auto scan = partial_scans_.find(leaf);
  if (scan == partial_scans_.end() || row.row_key >= scan->second.next) return;
  if (row.after) scan->second.sum += HashRow(row.row_key, *row.after);
  if (row.before) scan->second.sum -= HashRow(row.row_key, *row.before);
}

void KeyspaceTree::OnCommitFailed(uint32_t leaf) {
  Doubt(leaf);
  unannounced_.Insert(leaf);
  suspect_.Insert(leaf);
}

void KeyspaceTree::OnEngineResumed() {
  for (uint32_t leaf = suspect_.Next(0); leaf < kMerkleLeaves; leaf = suspect_.Next(leaf + 1)) Doubt(leaf);
}

void KeyspaceTree::OnSnapshotSaved() {
  assert(!is_dropping_);
  has_snapshot_ = true;
  unannounced_.Clear();
  unreadable_.Clear();
}

void KeyspaceTree::OnDropBegun() {
  assert(!is_dropping_ && !has_snapshot_);
  is_dropping_ = true;
  sums_->DoubtAll();
  partial_scans_.clear();
}

void KeyspaceTree::OnDropFailed() {
  assert(is_dropping_);
  is_dropping_ = false;
  unannounced_.InsertAll();
  suspect_.InsertAll();
}

void KeyspaceTree::OnExactSumFound(uint32_t leaf, const RowHash& exact) {
  if (!sums_->in_doubt().Contains(leaf)) unannounced_.Insert(leaf);
  Doubt(leaf);
  sums_->Settle(leaf, exact);
}

void KeyspaceTree::OnUnreadable(uint32_t leaf) {
  Doubt(leaf);
  unreadable_.Insert(leaf);
}

void KeyspaceTree::OnVerificationAbandoned(uint32_t leaf) {
  if (!sums_->in_doubt().Contains(leaf)) partial_scans_.erase(leaf);
}

void KeyspaceTree::Doubt(uint32_t leaf) {
  sums_->Doubt(leaf);
  partial_scans_.erase(leaf);
}

std::string KeyspaceTree::ScanStartOf(uint32_t leaf) const {
  const auto scan = partial_scans_.find(leaf);
  return scan == partial_scans_.end() ? RowKeyFloor(keyspace_, MerkleTree::FloorOf(leaf)) : scan->second.next;
}

KeyspaceTree::ScanResult KeyspaceTree::Scan(
    Engine& engine, LeafRange leaves, uint64_t cost_max,
    absl::FunctionRef<void(uint32_t leaf, const RowHash& sum)> visit) {
  assert(leaves.first < leaves.last);
  constexpr uint64_t kOverrunMax = 1024;  // It spends so much more to finish a leaf.
  const KeyRange range = {.begin = ScanStartOf(leaves.first),
                          .end = RowKeyCeiling(keyspace_, MerkleTree::LastTokenOf(leaves.last - 1))};
  auto continued = partial_scans_.extract(leaves.first);
  RowHash sum = continued ? continued.mapped().sum : RowHash{};
  ScanResult result = {.next = leaves.first};
  const auto visit_until = [&](uint32_t leaf) {
    for (; result.next < leaf; ++result.next) visit(result.next, std::exchange(sum, {}));
  };
  bool has_stopped = false;
  result.status = engine.Scan(Table::kRows, range, [&](std::string_view key, std::string_view record) {
    RowKeyParts parts;
    if (!ParseRowKey(key, parts)) return true;
    const uint32_t leaf = MerkleTree::LeafOf(parts.token);
    if (leaf != result.next) {
      visit_until(leaf);
      has_stopped = result.cost >= cost_max || partial_scans_.contains(leaf);
    } else if (result.cost > cost_max && result.cost - cost_max >= kOverrunMax) {
      partial_scans_[leaf] = {std::string(key), sum};
      has_stopped = true;
    }
    if (has_stopped) return false;
    result.cost += CostOfRow(record);
    sum += HashRow(key, record);
    ++result.rows;
    return true;
  });
  if (result.status.ok() && !has_stopped) visit_until(leaves.last);
  // A retry must meet the error again. Otherwise it would restart the leaf for ever.
  if (!result.status.ok() && result.next == leaves.first) partial_scans_.insert(std::move(continued));
  return result;
}

bool KeyspaceTree::RecountSome(Engine& engine, uint64_t cost_max, uint64_t& cost) {
  assert(!is_dropping_);
  const LeafSet& in_doubt = sums_->in_doubt();
  for (uint32_t leaf = in_doubt.Next(0); leaf < kMerkleLeaves; leaf = in_doubt.Next(leaf)) {
    if (unreadable_.Contains(leaf)) {
      ++leaf;
      continue;
    }
    if (cost >= cost_max) return true;
    cost += kCostOfSeek + RecountRun(engine, leaf, cost_max - cost);
  }
  return false;
}

uint64_t KeyspaceTree::RecountRun(Engine& engine, uint32_t first, uint64_t cost_max) {
  const auto settle = [&](uint32_t leaf, const RowHash& sum) { sums_->Settle(leaf, sum); };
  uint32_t last = first + 1;
  while (last < kMerkleLeaves && sums_->in_doubt().Contains(last) && !unreadable_.Contains(last)) ++last;
  const ScanResult run = Scan(engine, {.first = first, .last = last}, cost_max, settle);
  if (run.status.ok()) return run.cost;
  // The error may lie in a later leaf than the one that was being read.
  const ScanResult single = Scan(engine, {.first = run.next, .last = run.next + 1}, cost_max, settle);
  if (!single.status.ok()) unreadable_.Insert(run.next);
  return run.cost + single.cost;
}

}  // namespace gyre
