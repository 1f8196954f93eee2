// Early flushes, postponed merges, and the pace of both.
#include "storage/rocks/rocks_governor.h"

#include <algorithm>
#include <rocksdb/metadata.h>
#include <utility>

#include "storage/rocks/rocks_open.h"
#include "storage/rocks/rocks_pressure.h"

namespace gyre {
namespace {

using Properties = rocksdb::DB::Properties;

constexpr uint64_t kEarlyFlushMin = 2 << 20;
constexpr absl::Duration kPostponedFor = absl::Seconds(5);

}  // namespace

Governor::Governor(OpenedRocks& opened)
    : db_(*opened.db),
      families_(opened.families),
      merging_(*opened.merging),
      blobs_(*opened.blobs),
      pace_(*opened.pace),
      flush_bytes_(db_.GetDBOptions().db_write_buffer_size / 2),
      first_level_bytes_(db_.GetOptions(opened.Family(Table::kRows)).max_bytes_for_level_base) {}

bool Governor::IsFlushing() const {
  for (rocksdb::ColumnFamilyHandle* family : families_) {
    if (PropertyOf(db_, family, Properties::kMemTableFlushPending) > 0) return true;
  }
  return PropertyOf(db_, families_.front(), Properties::kNumRunningFlushes) > 0;  // counts all families
}

bool Governor::NeedsEarlyFlush(const Engine::Space& space) const {
  uint64_t unflushed = 0;
  for (rocksdb::ColumnFamilyHandle* family : families_)
    unflushed += PropertyOf(db_, family, Properties::kCurSizeAllMemTables);
  const uint64_t most =
      std::max({space.RoomAbove(space.budget.puts) / 2, space.budget.restart / 2, kEarlyFlushMin});
  return unflushed > most && unflushed < space.free_bytes;
}

void Governor::StartFlush() {
  rocksdb::FlushOptions flush;
  flush.wait = false;
  flush.allow_write_stall = true;
  for (rocksdb::ColumnFamilyHandle* family : families_) db_.Flush(flush, family).PermitUncheckedError();
}

uint64_t Governor::RoomForPuts(const Engine::Space& space) const {
  constexpr uint64_t kFlushesDuringMerge = 4;  // the one that starts it, and three that its pace allows
  return std::min(space.RoomAbove(space.budget.puts), kFlushesDuringMerge * flush_bytes_);
}

void Governor::PostponeMerges(rocksdb::ColumnFamilyHandle& family) {
  merging_.Postpone(family, kPostponedFor);
}

// The largest merge is that of level 0 with the level below. If it ran into the end of the disk, so would the
// write-ahead log. Puts go on during the merge until they reach the reserve, so it leaves room for them, too.
void Governor::PostponeMergesWithoutRoom(const Engine::Space& space) {
  const SpaceBudget& budget = space.budget;
  merging_.KeepFree(budget.tombstones);
  if (space.RoomAbove(budget.puts) / 8 > first_level_bytes_) return;
  // A merge may borrow from the reserve, but must not cause a refusal that no warning has preceded.
  const uint64_t keep_free = space.free_bytes < budget.warning ? budget.deletes : budget.puts;
  const uint64_t room = space.RoomAbove(keep_free + RoomForPuts(space));
  // A single file with many deletions also starts a merge, so the number of files does not matter.
  for (rocksdb::ColumnFamilyHandle* family : families_) {
    rocksdb::ColumnFamilyMetaData files;
    db_.GetColumnFamilyMetaData(family, &files);
    const uint64_t needed =
        files.levels[0].size + files.levels[static_cast<size_t>(FirstLevelOf(db_, family))].size;
    if (needed > room) PostponeMerges(*family);
  }
}

// Until a flush or a compaction has ended, its rows take their space twice. So there is no limit while space
// is short. Nor is there one during a sweep, which waits for the flushes and compactions that are under way.
void Governor::SetPace(const Engine::Space& space, uint64_t written, bool sweeping) {
  const absl::Time now = SteadyNow();
  const double seconds = std::max(absl::ToDoubleSeconds(now - std::exchange(paced_at_, now)), 0.001);
  WriteLoad load = {.bytes_per_second = static_cast<uint64_t>(static_cast<double>(written) / seconds),
                    .flush_bytes = flush_bytes_};
  for (rocksdb::ColumnFamilyHandle* family : families_) {
    load.full_memtables =
        std::max(load.full_memtables, PropertyOf(db_, family, Properties::kNumImmutableMemTable));
    load.level0_files = std::max(load.level0_files, FilesAtLevel(db_, family, 0));
    load.pending_bytes += PropertyOf(db_, family, Properties::kEstimatePendingCompactionBytes);
  }
  if (blobs_.running()) load.pending_bytes = 0;  // it lacks the blobs, and would make their collection crawl
  const bool short_of_space = space.free_bytes / 2 < space.budget.puts + first_level_bytes_;
  pace_.Set(short_of_space || sweeping ? BackgroundRates() : RatesFor(load));
}

}  // namespace gyre
