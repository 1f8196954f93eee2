// The order of reads, commits, saves and drops.
#include "storage/store/store.h"

#include <algorithm>
#include <cassert>
#include <memory>
#include <utility>

#include "storage/format/row_key.h"

namespace gyre {
namespace {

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
  each([](const std::string& record) { Prefetch(&record, sizeof(std::string)); });
  each(PrefetchRecord);
}

uint64_t BytesOf(std::span<const EngineWrite> writes) {
  uint64_t bytes = 0;
  for (const EngineWrite& write : writes) bytes += write.key.size() + (write.value ? write.value->size() : 0);
  return bytes;
}

}  // namespace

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
  GcIndex::Prepare(rows, batch);
  for (const EngineWrite& other : others) {
    assert(other.table != Table::kRows && !IsSnapshotKey(other));
    batch.push_back(other);
  }

  CommitChange change = {.rows = rows, .leaves = LeafChangesOf(rows)};
  for (const LeafChange& each : change.leaves) {
    Track(each.keyspace);
    // The row may lie in the part that a drop has erased already.
    if (const auto drop = drops_.find(each.keyspace); drop != drops_.end()) {
      const Drop whole = WholeDrop(each.keyspace);
      drop->second.gc_entries.begin = whole.gc_entries.begin;
      drop->second.rows.begin = whole.rows.begin;
    }
  }
  const std::string note = merkle_.Prepare(change, batch);

  if (absl::Status status = engine_.Apply(batch, durability, note); !status.ok()) {
    merkle_.OnCommitFailed(change);
    for (const LeafChange& each : change.leaves) counts_.OnLeafDoubted(each.keyspace, each.leaf);
    return status;
  }
  bytes_since_save_ += BytesOf(batch) + note.size();
  gc_index_.OnCommit(batch);
  merkle_.OnCommit(change);
  counts_.OnCommit(change);
  return absl::OkStatus();
}

void Store::Track(uint32_t keyspace) {
  if (merkle_.trees().contains(keyspace)) return;
  merkle_.Add(keyspace);
  counts_.OnKeyspaceAdded(keyspace);
}

absl::Status Store::Resume() {
  if (absl::Status status = engine_.Resume(); !status.ok()) return status;
  while (!merkle_.may_return().empty()) Track(*merkle_.may_return().begin());
  merkle_.OnEngineResumed();
  counts_.OnEngineResumed();
  gc_index_.StartRecount();
  return absl::OkStatus();
}

absl::Status Store::SaveSums() {
  const uint64_t log_place = engine_.LogPlace();
  // A snapshot must not outlive the commits that it includes.
  if (absl::Status status = engine_.Sync(); !status.ok()) return status;
  bool needs_log = false;
  for (const auto& [keyspace, tree] : merkle_.trees()) {
    if (tree.is_dropping()) {
      needs_log |= tree.has_snapshot();  // A commit during the drop has left one, which is not renewed.
      continue;
    }
    std::vector<EngineWrite> batch = {merkle_.SnapshotOf(keyspace)};
    counts_.AddSnapshot(keyspace, batch);
    if (absl::Status status = engine_.Apply(batch, Durability::kDisk, {}); !status.ok()) return status;
    merkle_.tree(keyspace).OnSnapshotSaved();
  }
  if (!needs_log) engine_.ForgetLogBefore(log_place);
  kept_log_.bytes =
      std::exchange(bytes_since_save_, 0) + (log_place == kept_log_.place ? kept_log_.bytes : 0);
  kept_log_.place = log_place;
  gc_index_.StartRecount();
  return absl::OkStatus();
}

bool Store::RecountSome(uint64_t cost_max) {
  uint64_t cost = 0;
  return gc_index_.RecountSome(engine_, cost_max) || merkle_.RecountSome(cost_max, cost) ||
         counts_.RecountSome(cost_max, cost);
}

bool Store::VerifySome(Verifier& verifier, uint64_t cost_max, Verifier::WrongSums wrong_sums) {
  if (verifier.needs_listing())
    verifier.OnKeyspacesListed(merkle_.ListKeyspaces([this](uint32_t keyspace) { Track(keyspace); }));
  const Verifier::Step step = verifier.VerifySome(engine_, merkle_, cost_max, wrong_sums);
  for (const uint32_t leaf : step.changed_leaves) counts_.OnLeafDoubted(verifier.keyspace(), leaf);
  if (!step.has_more) SaveCorrectedSums(verifier);
  return step.has_more;
}

void Store::AbandonVerifying(const Verifier& verifier) {
  verifier.Abandon(merkle_);
  SaveCorrectedSums(verifier);
}

// The saved snapshots lead to the wrong sums. If this fails, the next note puts those leaves in doubt.
void Store::SaveCorrectedSums(const Verifier& verifier) {
  if (verifier.findings().differences > 0) SaveSums().IgnoreError();
}

Store::Drop Store::WholeDrop(uint32_t keyspace) {
  return {.gc_entries = {CollectKeyFloor(keyspace, Timestamp()), CollectKeyFloor(keyspace + 1, Timestamp())},
          .rows = {RowKeyFloor(keyspace, 0), RowKeyCeiling(keyspace, UINT64_MAX)}};
}

absl::StatusOr<bool> Store::DropSome(uint32_t keyspace) {
  Track(keyspace);
  KeyspaceTree& tree = merkle_.tree(keyspace);
  if (!tree.is_dropping()) {
    if (absl::Status status = EraseSnapshots(keyspace); !status.ok()) return status;
    tree.OnDropBegun();
    counts_.OnDropBegun(keyspace);
    drops_[keyspace] = WholeDrop(keyspace);
  }
  const uint64_t sequence = engine_.LastSequence();
  const absl::StatusOr<bool> is_done = EraseSome(drops_.at(keyspace));
  // The log of these deletions stays on disk until the sums are saved.
  constexpr uint64_t kTypicalDeletionBytes = 48;
  bytes_since_save_ += (engine_.LastSequence() - sequence) * kTypicalDeletionBytes;
  blocks().Forget(keyspace);
  if (is_done.ok() && !*is_done) return false;

  gc_index_.StartRecount();
  drops_.erase(keyspace);
  // A commit during the drop has left another snapshot.
  absl::Status status = is_done.ok() && tree.has_snapshot() ? EraseSnapshots(keyspace) : is_done.status();
  if (!status.ok()) {
    tree.OnDropFailed();
    counts_.OnDropFailed(keyspace);
    return status;
  }
  merkle_.OnDropped(keyspace);
  counts_.OnDropped(keyspace);
  return true;
}

absl::Status Store::EraseSnapshots(uint32_t keyspace) {
  const EngineWrite batch[] = {MerkleIndex::ErasureOfSnapshot(keyspace),
                               RowCounts::ErasureOfSnapshot(keyspace)};
  absl::Status status = engine_.Apply(batch, Durability::kDisk, {});
  if (status.ok()) merkle_.tree(keyspace).OnSnapshotErased();
  return status;
}

// The rows go last, so that the collector never works on rows that a crash has left for a second attempt.
absl::StatusOr<bool> Store::EraseSome(Drop& drop) {
  if (drop.gc_entries.begin < drop.gc_entries.end) {
    absl::StatusOr<bool> is_done = engine_.EraseSome(Table::kCollect, drop.gc_entries);
    if (!is_done.ok() || !*is_done) return is_done;
    drop.gc_entries.begin = drop.gc_entries.end;
  }
  return engine_.EraseSome(Table::kRows, drop.rows);
}

void Store::Tidy(Engine::Space space) {
  const std::map<uint32_t, RowTotals> totals = counts_.totals();
  for (const auto& [keyspace, tree] : merkle_.trees()) {
    std::optional<uint64_t>& live = space.live_bytes[RowKeyFloor(keyspace, 0).substr(0, sizeof keyspace)];
    if (const auto found = totals.find(keyspace); found != totals.end()) live = found->second.bytes;
  }
  engine_.Tidy(space);
}

std::vector<uint32_t> Store::keyspaces() const {
  std::vector<uint32_t> keyspaces;
  keyspaces.reserve(merkle_.trees().size());
  for (const auto& [keyspace, tree] : merkle_.trees()) keyspaces.push_back(keyspace);
  return keyspaces;
}

absl::StatusOr<RangeSum> Store::SumWithoutEdges(uint32_t keyspace, uint64_t begin, uint64_t end) {
  if (merkle_.is_complete() && Tree(keyspace) == nullptr) return RangeSum{};
  Track(keyspace);
  return SumOfTokenRange(keyspace, *Tree(keyspace), begin, end, [&](TokenInterval tokens) {
    return counts_.SumsOfLargePartitions(keyspace, tokens);
  });
}

const MerkleTree* Store::Tree(uint32_t keyspace) const {
  const KeyspaceTree* const tree = merkle_.Find(keyspace);
  return tree == nullptr ? nullptr : &tree->sums();
}

void Store::CountPartitions(uint32_t keyspace, RowTotals limits) {
  Track(keyspace);
  counts_.OnPartitioned(keyspace, limits);
}

}  // namespace gyre
