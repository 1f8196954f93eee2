// Notes, snapshots, and the recovery from both.
#include "storage/merkle/merkle_index.h"

#include <absl/strings/str_cat.h>
#include <algorithm>
#include <cassert>
#include <charconv>
#include <memory>
#include <optional>
#include <utility>

#include "storage/format/row_key.h"

namespace gyre {
namespace {

std::string SnapshotKey(uint32_t keyspace) {
  return std::string(kMetaSums) + absl::StrCat(absl::Hex(keyspace, absl::kZeroPad8));
}

std::optional<uint32_t> KeyspaceOfSnapshot(std::string_view key) {
  key.remove_prefix(kMetaSums.size());
  uint32_t keyspace = 0;
  const auto [end, error] = std::from_chars(key.data(), key.data() + key.size(), keyspace, 16);
  const bool is_valid = key.size() == 8 && error == std::errc() && end == key.data() + key.size();
  return is_valid ? std::optional(keyspace) : std::nullopt;
}

}  // namespace

MerkleIndex::MerkleIndex(Engine& engine) : engine_(engine) {
  if (const Positions snapshots = LoadSnapshots(); !snapshots.empty() && !ReplayNotes(snapshots)) {
    for (auto& [keyspace, tree] : trees_) tree.OnHistoryLost();
  }
  applied_number_ = last_number_;
  // Rows without a snapshot come from a log that has lost it, or from an interrupted drop.
  ListKeyspaces([this](uint32_t keyspace) {
    Add(keyspace);
    tree(keyspace).OnHistoryLost();
  }).IgnoreError();
}

// An unreadable snapshot counts as missing.
MerkleIndex::Positions MerkleIndex::LoadSnapshots() {
  Positions positions;
  KeyRange keys = {std::string(kMetaSums), std::string(kMetaSums)};
  ++keys.end.back();
  const auto load = [&](std::string_view key, std::string_view value) {
    const std::optional<uint32_t> keyspace = KeyspaceOfSnapshot(key);
    if (!keyspace) return true;
    absl::StatusOr<SumsSnapshot> snapshot = DecodeSumsSnapshot(value);
    if (!snapshot.ok()) return true;
    positions[*keyspace] = snapshot->position;
    last_number_ = std::max(last_number_, snapshot->position.number);
    trees_.try_emplace(*keyspace, *keyspace).first->second.OnSnapshotLoaded(std::move(snapshot->tree));
    return true;
  };
  engine_.Scan(Table::kMeta, keys, load).IgnoreError();
  return positions;
}

bool MerkleIndex::ReplayNotes(const Positions& snapshots) {
  SumsPosition oldest = snapshots.begin()->second;
  for (const auto& [keyspace, position] : snapshots)
    oldest = {std::min(oldest.sequence, position.sequence), std::min(oldest.number, position.number)};

  bool has_all = true;
  uint64_t last = oldest.number;
  const absl::Status status = engine_.ReplayNotes(oldest.sequence, [&](std::string_view bytes) {
    if (!has_all) return;
    const absl::StatusOr<SumsNote> note = DecodeSumsNote(bytes);
    // A failed commit from before the snapshots may follow them in the log. They have its leaves in doubt.
    if (note.ok() && note->number <= oldest.number) return;
    // The commits between `previous` and `number` have failed, so their notes may or may not be there.
    has_all = note.ok() && note->previous <= last && last < note->number;
    if (!has_all) return;
    last = note->number;
    for (const KeyspaceNote& each : note->keyspaces) {
      const auto snapshot = snapshots.find(each.keyspace);
      if (snapshot != snapshots.end() && note->number > snapshot->second.number)
        tree(each.keyspace).OnNoteReplayed(each);
    }
  });
  last_number_ = std::max(last_number_, last);
  return has_all && status.ok();
}

const KeyspaceTree* MerkleIndex::Find(uint32_t keyspace) const {
  const auto found = trees_.find(keyspace);
  return found == trees_.end() ? nullptr : &found->second;
}

void MerkleIndex::Add(uint32_t keyspace) {
  const auto [added, is_new] = trees_.try_emplace(keyspace, keyspace);
  assert(is_new);
  if (!is_complete_) added->second.OnHistoryLost();
  if (may_return_.erase(keyspace) > 0) added->second.OnSuspectRowsInherited();
}

absl::Status MerkleIndex::ListKeyspaces(absl::FunctionRef<void(uint32_t keyspace)> add) {
  absl::Status status;
  for (std::string begin = RowKeyFloor(0, 0); !begin.empty();) {
    RowKeyParts parts;
    bool found = false;
    status = engine_.Scan(Table::kRows, {.begin = begin, .end = {}}, [&](auto key, auto) {
      found = ParseRowKey(key, parts);
      return !found;
    });
    if (!status.ok() || !found) break;
    if (!trees_.contains(parts.keyspace)) add(parts.keyspace);
    begin = RowKeyCeiling(parts.keyspace, UINT64_MAX);
  }
  is_complete_ = status.ok();  // An unreadable block may hide a whole keyspace.
  return status;
}

std::vector<KeyspaceNote> MerkleIndex::NotesOf(const std::vector<LeafChange>& leaves) const {
  std::vector<KeyspaceNote> notes;
  auto next = leaves.begin();
  for (const auto& [keyspace, tree] : trees_) {
    KeyspaceNote note = {.keyspace = keyspace};
    for (; next != leaves.end() && next->keyspace == keyspace; ++next)
      note.deltas.push_back({.leaf = static_cast<uint16_t>(next->leaf), .sum = next->sum});
    const LeafSet& unannounced = tree.unannounced();
    for (uint32_t leaf = unannounced.Next(0); leaf < kMerkleLeaves; leaf = unannounced.Next(leaf + 1))
      note.in_doubt.push_back(static_cast<uint16_t>(leaf));
    if (!note.deltas.empty() || !note.in_doubt.empty()) notes.push_back(std::move(note));
  }
  assert(next == leaves.end());
  return notes;
}

std::string MerkleIndex::Prepare(CommitChange& change, std::vector<EngineWrite>& batch) {
  blocks_.Committing();
  change.note.keyspaces = NotesOf(change.leaves);
  if (change.note.keyspaces.empty()) return {};
  // The snapshot is of the tree before this commit, so it is taken before the number rises.
  for (const KeyspaceNote& each : change.note.keyspaces) {
    if (!tree(each.keyspace).has_snapshot()) batch.push_back(SnapshotOf(each.keyspace));
  }
  change.note.number = ++last_number_;
  change.note.previous = applied_number_;
  return EncodeSumsNote(change.note);
}

void MerkleIndex::OnCommit(const CommitChange& change) {
  if (std::ranges::any_of(trees_, [](const auto& each) { return each.second.has_partial_scans(); })) {
    for (const RowWrite& row : change.rows) {
      RowKeyParts parts;
      ParseRowKey(row.row_key, parts);
      if (const auto found = trees_.find(parts.keyspace); found != trees_.end())
        found->second.OnRowCommitted(MerkleTree::LeafOf(parts.token), row);
    }
  }
  blocks_.Committed(change.rows);
  if (change.note.keyspaces.empty()) return;
  assert(change.note.number == last_number_);
  applied_number_ = change.note.number;
  for (const KeyspaceNote& each : change.note.keyspaces) tree(each.keyspace).OnCommit(each);
}

void MerkleIndex::OnCommitFailed(const CommitChange& change) {
  for (const LeafChange& each : change.leaves) {
    tree(each.keyspace).OnCommitFailed(each.leaf);
    blocks_.Forget(each.keyspace);
  }
}

void MerkleIndex::OnEngineResumed() {
  assert(may_return_.empty());
  for (auto& [keyspace, tree] : trees_) {
    if (tree.suspect().empty()) continue;
    blocks_.Forget(keyspace);
    tree.OnEngineResumed();
  }
}

EngineWrite MerkleIndex::SnapshotOf(uint32_t keyspace) const {
  const KeyspaceTree& tree = trees_.at(keyspace);
  const SumsPosition position = {.sequence = engine_.LastSequence(), .number = last_number_};
  return {Table::kMeta, SnapshotKey(keyspace),
          std::make_shared<const std::string>(EncodeSumsSnapshot(position, tree.sums(), tree.suspect()))};
}

EngineWrite MerkleIndex::ErasureOfSnapshot(uint32_t keyspace) {
  return {Table::kMeta, SnapshotKey(keyspace), nullptr};
}

bool MerkleIndex::RecountSome(uint64_t cost_max, uint64_t& cost) {
  for (auto& [keyspace, tree] : trees_) {
    if (!tree.is_dropping() && tree.RecountSome(engine_, cost_max, cost)) return true;
  }
  return false;
}

void MerkleIndex::OnDropped(uint32_t keyspace) {
  assert(tree(keyspace).is_dropping() && !tree(keyspace).has_snapshot());
  if (!tree(keyspace).suspect().empty()) may_return_.insert(keyspace);
  trees_.erase(keyspace);
}

}  // namespace gyre
