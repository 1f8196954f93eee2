// Committing rows with their sums, and saving the sums.
//
// How the sums stay exact across restarts: every commit that changes them has a number and leaves a note in
// the log, which names the number before it. A snapshot says up to which number it holds everything. So
// snapshot plus the notes of higher numbers are the truth, if no note is missing, and a missing one shows. A
// failed commit may turn up after a crash or may not; so the leaves it touched are put in doubt by the note
// of the next commit (whoever replays that one cannot trust them) and by every snapshot of this life (for
// rows of it that turn up behind a snapshot's back).
#include "storage/store.h"

#include <algorithm>
#include <cassert>
#include <cstdio>
#include <utility>

#include "storage/format/row_key.h"

namespace gyre {
namespace {

std::string SnapshotKey(uint32_t keyspace) {
  char digits[9];
  std::snprintf(digits, sizeof digits, "%08x", static_cast<unsigned>(keyspace));
  return std::string(kMetaSums) + digits;
}

bool IsSnapshotKey(const EngineWrite& write) {
  return write.table == Table::kMeta && std::string_view(write.key).starts_with(kMetaSums);
}

Table TableOf(std::string_view row_key) { return IsHintKey(row_key) ? Table::kHints : Table::kRows; }

absl::StatusOr<RecordBytes> AsRow(absl::StatusOr<std::string> value) {
  if (value.ok()) return std::make_shared<const std::string>(*std::move(value));
  if (absl::IsNotFound(value.status())) return RecordBytes();
  return value.status();
}

size_t BytesFreedBy(const RowWrite& row) {
  if (row.before == nullptr) return 0;
  if (row.after == nullptr) return row.row_key.size() + row.before->size();
  return row.before->size() - std::min(row.before->size(), row.after->size());
}

// The records of a batch were made on other processors, some long ago. Asked for all at once they cost about
// one wait for memory, and not several for each.
void Expect(std::span<const RowWrite> rows) {
  const auto each = [&](const auto& visit) {
    for (const RowWrite& row : rows) {
      if (row.before != nullptr) visit(*row.before);
      if (row.after != nullptr) visit(*row.after);
    }
  };
  each([](const std::string& record) { Prefetch(&record, sizeof record); });
  each(PrefetchRecord);
}

uint64_t BytesOf(std::span<const EngineWrite> writes) {
  uint64_t bytes = 0;
  for (const EngineWrite& write : writes) bytes += write.key.size() + (write.value ? write.value->size() : 0);
  return bytes;
}

}  // namespace

// A batch that failed may lie in the log, and turn up at a crash long after the stable cut has passed its
// writes: they would supersede what was acknowledged, and then count as collected. So the next batch writes
// its rows again, as they are.
absl::Status Store::Commit(std::span<const RowWrite> rows, std::span<const EngineWrite> others,
                           Durability durability) {
  std::vector<RowWrite> with_failed;
  for (const std::string& row_key : failed_rows_) {
    const absl::StatusOr<RecordBytes> held = ReadRow(row_key);
    if (held.ok()) with_failed.push_back({row_key, *held, *held});
  }
  if (!with_failed.empty()) with_failed.insert(with_failed.end(), rows.begin(), rows.end());
  absl::Status status = CommitBatch(with_failed.empty() ? rows : with_failed, others, durability);
  if (status.ok()) {
    failed_rows_.clear();
  } else {
    for (const RowWrite& row : rows) {
      if (TableOf(row.row_key) == Table::kRows) failed_rows_.insert(row.row_key);
    }
  }
  return status;
}

absl::Status Store::CommitBatch(std::span<const RowWrite> rows, std::span<const EngineWrite> others,
                                Durability durability) {
  if (rows.empty() && others.empty()) return absl::OkStatus();
  Expect(rows);
  std::vector<EngineWrite> batch;
  batch.reserve(rows.size() + others.size() + 1);
  for (const RowWrite& row : rows)
    batch.push_back({TableOf(row.row_key), row.row_key, row.after, BytesFreedBy(row)});
  AddCollectKeys(rows, batch);
  for (const EngineWrite& other : others) {
    assert(other.table != Table::kRows);
    assert(!IsSnapshotKey(other));
    batch.push_back(other);
  }

  const std::vector<Delta> deltas = DeltasOf(rows);
  for (const Delta& delta : deltas) {
    SumsOf(delta.keyspace);
    // The row may lie where a drop has been already.
    if (const auto drop = dropping_.find(delta.keyspace); drop != dropping_.end()) {
      drop->second.collect.begin = CollectKeyFloor(delta.keyspace, 0);
      drop->second.rows.begin = RowKeyFloor(delta.keyspace, 0);
    }
  }
  SumsNote note = NoteOf(deltas);
  std::string note_bytes;
  if (!note.keyspaces.empty()) {
    // The log alone does not lead to a tree that has no snapshot: it gets one here, of what it was before
    // this commit.
    for (const KeyspaceNote& each : note.keyspaces) {
      const Sums& sums = *sums_.at(each.keyspace);
      if (!sums.saved) batch.push_back(SnapshotOf(each.keyspace, sums));
    }
    note.number = ++number_;
    note.previous = applied_number_;
    note_bytes = EncodeSumsNote(note);
  }

  blocks_.Committing();
  absl::Status status = engine_.Apply(batch, durability, note_bytes);
  if (!status.ok()) {
    Failed(deltas);
    return status;
  }
  bytes_since_save_ += BytesOf(batch) + note_bytes.size();
  CountCollectKeys(batch);
  KeepCounts(rows);
  blocks_.Committed(rows);
  Committed(deltas, note);
  return status;
}

// What `rows` change, by keyspace and leaf, each leaf once and none by zero. Changes of one row telescope.
std::vector<Store::Delta> Store::DeltasOf(std::span<const RowWrite> rows) {
  const auto place = [](const Delta& delta) { return uint64_t{delta.keyspace} << 32 | delta.leaf; };
  const auto add = [](Delta& to, const Delta& delta) {
    to.sum += delta.sum;
    to.change.rows += delta.change.rows;
    to.change.bytes += delta.change.bytes;
  };
  std::vector<Delta> deltas;
  deltas.reserve(rows.size());
  for (const RowWrite& row : rows) {
    if (IsHintKey(row.row_key)) continue;  // no replica's business
    RowKeyParts parts;
    const bool whole = ParseRowKey(row.row_key, parts);
    assert(whole);
    (void)whole;
    Delta delta{.keyspace = parts.keyspace, .leaf = MerkleTree::LeafOf(parts.token), .sum = {}, .change = {}};
    if (row.before == row.after) continue;
    if (row.after) {
      delta.sum += HashRow(row.row_key, *row.after);
      delta.change.rows += 1;
      delta.change.bytes += static_cast<int64_t>(row.row_key.size() + row.after->size());
    }
    if (row.before) {
      delta.sum -= HashRow(row.row_key, *row.before);
      delta.change.rows -= 1;
      delta.change.bytes -= static_cast<int64_t>(row.row_key.size() + row.before->size());
    }
    // Streamed rows come in the order of their leaves, which leaves little to sort.
    if (!deltas.empty() && place(deltas.back()) == place(delta)) {
      add(deltas.back(), delta);
    } else {
      deltas.push_back(delta);
    }
  }
  std::sort(deltas.begin(), deltas.end(),
            [&](const Delta& a, const Delta& b) { return place(a) < place(b); });
  size_t kept = 0;
  for (size_t i = 0; i < deltas.size();) {
    Delta sum = deltas[i];
    while (++i < deltas.size() && place(deltas[i]) == place(sum)) add(sum, deltas[i]);
    if (sum.sum != RowHash{}) deltas[kept++] = sum;
  }
  deltas.resize(kept);
  return deltas;
}

// Everything but the numbers.
SumsNote Store::NoteOf(const std::vector<Delta>& deltas) const {
  SumsNote note;
  size_t next = 0;
  for (const auto& [keyspace, sums] : sums_) {
    KeyspaceNote each;
    each.keyspace = keyspace;
    for (; next < deltas.size() && deltas[next].keyspace == keyspace; ++next) {
      each.deltas.push_back({.leaf = static_cast<uint16_t>(deltas[next].leaf), .sum = deltas[next].sum});
    }
    const LeafSet& unannounced = sums->unannounced;
    for (uint32_t leaf = unannounced.Next(0); leaf < kMerkleLeaves; leaf = unannounced.Next(leaf + 1)) {
      each.in_doubt.push_back(static_cast<uint16_t>(leaf));
    }
    if (!each.deltas.empty() || !each.in_doubt.empty()) note.keyspaces.push_back(std::move(each));
  }
  assert(next == deltas.size());
  return note;
}

void Store::Committed(const std::vector<Delta>& deltas, const SumsNote& note) {
  if (note.keyspaces.empty()) return;
  applied_number_ = note.number;
  for (const KeyspaceNote& each : note.keyspaces) {
    Sums& sums = *sums_.at(each.keyspace);
    sums.saved = true;
    sums.unannounced.Clear();
  }
  for (const Delta& delta : deltas) sums_.at(delta.keyspace)->tree->Expect(delta.leaf);
  for (const Delta& delta : deltas) {
    Sums& sums = *sums_.at(delta.keyspace);
    sums.tree->Add(delta.leaf, delta.sum);
    sums.census.Apply(delta.leaf, delta.change);
  }
  for (const KeyspaceNote& each : note.keyspaces) PublishTotals(each.keyspace);
}

void Store::Failed(const std::vector<Delta>& deltas) {
  for (const Delta& delta : deltas) {
    Sums& sums = *sums_.at(delta.keyspace);
    sums.Doubt(delta.leaf);
    sums.unannounced.Insert(delta.leaf);
    sums.suspect.Insert(delta.leaf);
    blocks_.Forget(delta.keyspace);
  }
}

absl::Status Store::Resume() {
  if (absl::Status status = engine_.Resume(); !status.ok()) return status;
  while (!may_return_.empty()) SumsOf(*may_return_.begin());  // which takes it out, all leaves suspect
  for (auto& [keyspace, sums] : sums_) {
    const LeafSet& suspect = sums->suspect;
    if (suspect.empty()) continue;
    blocks_.Forget(keyspace);
    for (uint32_t leaf = suspect.Next(0); leaf < kMerkleLeaves; leaf = suspect.Next(leaf + 1)) {
      sums->Doubt(leaf);
    }
    if (sums->partitions == nullptr) sums->census.StartCount();
  }
  CountCollectibleAnew();
  return absl::OkStatus();
}

Store::Sums& Store::SumsOf(uint32_t keyspace) {
  std::unique_ptr<Sums>& sums = sums_[keyspace];
  if (sums == nullptr) {
    sums = std::make_unique<Sums>();
    if (!all_listed_) {
      sums->tree->DoubtAll();
    } else {
      sums->census.StartEmpty();
    }
    if (may_return_.erase(keyspace) > 0) sums->suspect.InsertAll();
  }
  return *sums;
}

absl::StatusOr<RecordBytes> Store::ReadRow(std::string_view row_key) {
  return AsRow(engine_.Get(TableOf(row_key), row_key));
}

std::optional<absl::StatusOr<RecordBytes>> Store::ReadCachedRow(std::string_view row_key) {
  std::optional<absl::StatusOr<std::string>> value = engine_.GetCached(TableOf(row_key), row_key);
  if (!value) return std::nullopt;
  return AsRow(*std::move(value));
}

Store::FetchedRow Store::FetchRow(std::string_view row_key, Engine::Blocks blocks) {
  Engine::Fetched fetched = engine_.Fetch(TableOf(row_key), row_key, blocks);
  return {AsRow(std::move(fetched.value)), fetched.from_file};
}

bool Store::InDoubt(uint32_t keyspace) const {
  const MerkleTree* tree = Tree(keyspace);
  return tree == nullptr ? !all_listed_ : !tree->in_doubt().empty();
}

const MerkleTree* Store::Tree(uint32_t keyspace) const {
  const auto found = sums_.find(keyspace);
  return found == sums_.end() ? nullptr : found->second->tree.get();
}

EngineWrite Store::SnapshotOf(uint32_t keyspace, const Sums& sums) const {
  const SumsPosition position{.sequence = engine_.LastSequence(), .number = number_};
  return {Table::kMeta, SnapshotKey(keyspace),
          std::make_shared<const std::string>(EncodeSumsSnapshot(position, *sums.tree, sums.suspect))};
}

absl::Status Store::ForgetSnapshot(uint32_t keyspace, Sums& sums) {
  const EngineWrite forget[] = {{Table::kMeta, SnapshotKey(keyspace), nullptr},
                                {Table::kMeta, CensusKey(keyspace), nullptr}};
  absl::Status status = engine_.Apply(forget, Durability::kDisk, {});
  if (status.ok()) sums.saved = false;
  return status;
}

absl::Status Store::SaveSums() {
  const uint64_t log_place = engine_.LogPlace();
  // A snapshot must not outlive commits that it holds.
  if (absl::Status status = engine_.Sync(); !status.ok()) return status;
  for (auto& [keyspace, sums] : sums_) {
    if (dropping_.contains(keyspace)) continue;
    std::vector<EngineWrite> snapshot = {SnapshotOf(keyspace, *sums)};
    if (sums->partitions) {
      snapshot.push_back({Table::kMeta, CensusKey(keyspace),
                          std::make_shared<const std::string>(sums->partitions->Encode(*sums->tree))});
      sums->partitions->Retry();
    }
    if (absl::Status status = engine_.Apply(snapshot, Durability::kDisk, {}); !status.ok()) return status;
    sums->saved = true;
    sums->unannounced.Clear();
    sums->unreadable.Clear();
  }
  // A commit during a drop leaves a snapshot that was not renewed above, and so still needs the log.
  const auto has_snapshot = [&](const auto& drop) { return SumsOf(drop.first).saved; };
  if (std::ranges::none_of(dropping_, has_snapshot)) engine_.ForgetLogBefore(log_place);
  bytes_since_save_ = 0;
  CountCollectibleAnew();
  return absl::OkStatus();
}

}  // namespace gyre
