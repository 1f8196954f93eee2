// Giving space back: dropping keyspaces, some rows at a time, and letting the engine tidy up.
#include <memory>
#include <utility>

#include "storage/format/row_key.h"
#include "storage/store.h"

namespace gyre {

std::vector<uint32_t> Store::keyspaces() const {
  std::vector<uint32_t> keyspaces;
  for (const auto& [keyspace, sums] : sums_) keyspaces.push_back(keyspace);
  return keyspaces;
}

absl::StatusOr<bool> Store::DropSome(uint32_t keyspace) {
  Sums& sums = SumsOf(keyspace);
  if (!dropping_.contains(keyspace)) {
    // Without a snapshot, whatever a crash leaves of the rows is in doubt.
    if (absl::Status status = ForgetSnapshot(keyspace, sums); !status.ok()) return status;
    sums.tree->DoubtAll();
    sums.census = RowCensus();
    sums.partitions.reset();
    sums.begun.clear();
    PublishTotals(keyspace);
    dropping_[keyspace] = {
        .collect = {.begin = CollectKeyFloor(keyspace, 0), .end = CollectKeyFloor(keyspace + 1, 0)},
        .rows = {.begin = RowKeyFloor(keyspace, 0), .end = RowKeyCeiling(keyspace, UINT64_MAX)}};
  }
  const uint64_t sequence = engine_.LastSequence();
  absl::StatusOr<bool> all = EraseSome(dropping_[keyspace]);
  // The log of these deletions stays on disk until the sums are saved.
  constexpr uint64_t kTypicalDeletionBytes = 48;
  bytes_since_save_ += (engine_.LastSequence() - sequence) * kTypicalDeletionBytes;
  blocks_.Forget(keyspace);
  if (all.ok() && !*all) return false;
  CountCollectibleAnew();
  dropping_.erase(keyspace);
  // A commit that came in between has left another one.
  if (all.ok() && sums.saved) {
    if (absl::Status status = ForgetSnapshot(keyspace, sums); !status.ok()) all = std::move(status);
  }
  if (!all.ok()) {
    sums.census.StartCount();
    sums.unannounced.InsertAll();
    sums.suspect.InsertAll();
    return all;
  }
  if (!sums.suspect.empty()) may_return_.insert(keyspace);
  sums_.erase(keyspace);
  PublishTotals(keyspace);
  return true;
}

// Nothing of what is dropped is to be collected, also if a crash leaves rows for a second attempt: so the
// rows go last.
absl::StatusOr<bool> Store::EraseSome(Drop& drop) {
  if (drop.collect.begin < drop.collect.end) {
    const absl::StatusOr<bool> all = engine_.EraseSome(Table::kCollect, drop.collect);
    if (!all.ok() || !*all) return all;
    drop.collect.begin = drop.collect.end;
  }
  return engine_.EraseSome(Table::kRows, drop.rows);
}

absl::Status Store::DropKeyspace(uint32_t keyspace) {
  absl::StatusOr<bool> all = false;
  while (all.ok() && !*all) all = DropSome(keyspace);
  return all.status();
}

void Store::Tidy(Engine::Space space) {
  const std::map<uint32_t, RowTotals> counted = totals();
  for (const auto& [keyspace, sums] : sums_) {
    std::optional<uint64_t>& live = space.live_bytes[RowKeyFloor(keyspace, 0).substr(0, sizeof keyspace)];
    if (const auto found = counted.find(keyspace); found != counted.end()) live = found->second.bytes;
  }
  engine_.Tidy(space);
}

}  // namespace gyre
