// When the sweeper compacts, and which files.
#include "storage/rocks/rocks_sweeper.h"

#include <algorithm>
#include <filesystem>
#include <pthread.h>
#include <rocksdb/metadata.h>
#include <rocksdb/table_properties.h>
#include <sys/resource.h>

#include "storage/rocks/rocks_cache.h"
#include "storage/rocks/rocks_open.h"
#include "storage/rocks/rocks_pressure.h"
#include "storage/time/steady_now.h"

namespace gyre {
namespace {

constexpr uint64_t kGarbageMin = 8 << 20;
// Tidy is called about once a second. At this rate a flush of 128 MiB comes every ten minutes.
constexpr uint64_t kQuietBytes = 200 << 10;
// A node that scans more needs its disk for that, for example as the source of a refill or a backup.
constexpr uint64_t kQuietScannedBytes = 4 << 20;
constexpr int kQuietTicks = 5;
constexpr uint64_t kLevel0BytesMin = 8 << 20;  // less than that stays in the block cache anyway
constexpr absl::Duration kAgainWithoutRoom = absl::Seconds(3);
constexpr absl::Duration kAgainAfterFailure = absl::Seconds(30);
constexpr Table kAllTables[] = {Table::kRows, Table::kHints, Table::kMeta, Table::kCollect};

std::optional<int> LevelOf(const rocksdb::ColumnFamilyMetaData& files, const std::string& name) {
  for (const rocksdb::LevelMetaData& level : files.levels) {
    if (std::ranges::contains(level.files, name, &rocksdb::SstFileMetaData::name)) return level.level;
  }
  return std::nullopt;
}

}  // namespace

Sweeper::Sweeper(std::string path, OpenedRocks& opened, bool by_itself)
    : path_(std::move(path)),
      db_(*opened.db),
      families_(opened.families),
      merging_(*opened.merging),
      blobs_(*opened.blobs),
      governor_(opened),
      by_itself_(by_itself),
      garbage_(path_),
      compactor_(opened, governor_, garbage_, ticks_),
      low_disk_(opened, compactor_, governor_, ticks_),
      thread_([this] { Loop(); }) {}

Sweeper::~Sweeper() {
  ticks_.Stop();
  thread_.join();
}

void Sweeper::Applied(std::span<const EngineWrite> writes) {
  uint64_t bytes = 0;
  for (const EngineWrite& write : writes) bytes += write.key.size() + (write.value ? write.value->size() : 0);
  written_.fetch_add(bytes, std::memory_order_relaxed);
  garbage_.Add(writes);
}

void Sweeper::Tidy(const Engine::Space& space, bool may_flush) {
  compactor_.KeepVersionsInOneFile();
  if (may_flush) Flush(space);
  governor_.PostponeMergesWithoutRoom(space);
  if (low_disk_.is_moving_blobs()) governor_.PostponeMerges(*compactor_.Family(Table::kRows));
  blobs_.SetRoom(space.RoomAbove(space.budget.warning));
  const uint64_t written = written_.exchange(0, std::memory_order_relaxed);
  governor_.SetPace(space, written, sweeping_ || low_disk_.is_compacting());
  const uint64_t scanned = scanned_.exchange(0, std::memory_order_relaxed);
  const bool quiet = written < kQuietBytes && scanned < kQuietScannedBytes;
  quiet_ticks_ = quiet ? std::min(quiet_ticks_ + 1, kQuietTicks) : 0;
  ticks_.Tick(space);
}

// For a sweep, or early because the disk fills up.
void Sweeper::Flush(const Engine::Space& space) {
  if (governor_.IsFlushing()) return;
  if (ticks_.TakeFlushStep() || governor_.NeedsEarlyFlush(space)) governor_.StartFlush();
}

void Sweeper::CompactAll() {
  const absl::MutexLock lock(&mutex_);
  ++all_asked_;
}

absl::StatusOr<bool> Sweeper::CompactedAll() const {
  const absl::MutexLock lock(&mutex_);
  if (all_asked_ == 0)
    return absl::AbortedError("no compaction was started since the store in " + path_ +
                              " was opened; start it again");
  if (all_answered_ < all_asked_) return false;
  if (!all_status_.ok()) return all_status_;
  return true;
}

void Sweeper::Loop() {
  pthread_setname_np(pthread_self(), "rocksdb:sweep");
  setpriority(PRIO_PROCESS, 0, kBackgroundNice);
  if (!garbage_.loaded() && ticks_.AwaitTick()) EstimateGarbage();
  while (ticks_.AwaitTick()) {
    sweeping_ = false;
    garbage_.Save();
    CompactAllNow();
    TrimBlockCache(db_, families_);
    if (!by_itself_ || merging_.stopped()) continue;
    if (const Engine::Space space = ticks_.space(); space.free_bytes < space.budget.puts)
      rest_until_ = std::min(rest_until_, SteadyNow() + kAgainAfterFailure);
    if (SteadyNow() >= rest_until_ && !SweepWhatIsDue() && !MergeLevel0IfQuiet()) RewriteOneOldFile();
    low_disk_.ReclaimIfLow(garbage_);
  }
  garbage_.Save();
}

// For a store without saved counts, such as one of 0.2. Each deletion in it stands for an entry of average
// size.
void Sweeper::EstimateGarbage() {
  for (const Table table : kAllTables) {
    const rocksdb::ColumnFamilyMetaData files = compactor_.FilesOf(table);
    uint64_t deletions = 0;
    uint64_t values = 0;
    uint64_t bytes = 0;  // RocksDB has not read the numbers of every file
    for (const rocksdb::LevelMetaData& level : files.levels) {
      for (const rocksdb::SstFileMetaData& file : level.files) {
        if (level.level != files.levels.back().level) deletions += file.num_deletions;
        values += file.num_entries - file.num_deletions;
        if (file.num_entries > 0) bytes += file.size;
      }
    }
    if (values > 0 && deletions > 0) garbage_.Add({table, ""}, bytes / values * deletions);
  }
}

void Sweeper::CompactAllNow() {
  uint64_t asked = 0;
  {
    const absl::MutexLock lock(&mutex_);
    if (all_asked_ == all_answered_) return;
    asked = all_asked_;
  }
  const Garbage::Counts garbage = garbage_.counts();
  const uint64_t sequence = db_.GetLatestSequenceNumber();
  if (!AwaitFlush()) return;
  rocksdb::Status status;
  for (const Table table : kAllTables) {
    const rocksdb::LevelMetaData last = compactor_.FilesOf(table).levels.back();
    if (status.ok()) status = compactor_.PushDown({table, ""}, sequence, {});
    // Those that nothing was pushed into.
    for (const rocksdb::SstFileMetaData& file : last.files) {
      if (status.ok()) status = compactor_.Rewrite(table, {file.name, last.level});
      if (WasOvertaken(status)) status = rocksdb::Status::OK();
    }
  }
  for (const auto& [area, bytes] : garbage) {
    if (status.ok()) garbage_.Remove(area, bytes);
  }
  const absl::MutexLock lock(&mutex_);
  all_answered_ = asked;
  all_status_ = StatusOf(status, path_);
}

bool Sweeper::SweepWhatIsDue() {
  const absl::Time begun = SteadyNow();
  Garbage::Counts due = garbage_.counts();
  const Engine::Space space = ticks_.space();
  const bool short_of_space = space.free_bytes < space.budget.hints;
  const uint64_t sequence = db_.GetLatestSequenceNumber();
  // The room for deletes can be a tiny share of a large store, and be spread over many keyspaces. They must
  // be swept before that room is used up.
  const uint64_t urgent = space.free_bytes < space.budget.puts && !compactor_.HasSnapshot()
                              ? space.budget.restart / std::max<size_t>(due.size(), 1)
                              : UINT64_MAX;
  uint64_t counted = 0;
  std::erase_if(due, [&](const auto& each) {
    const auto& [area, garbage] = each;
    if (garbage < std::min(urgent, short_of_space ? kGarbageMin / 8 : kGarbageMin)) return true;
    const uint64_t on_disk = compactor_.BytesOnDisk(area, garbage, space);
    counted += on_disk;
    return garbage < urgent && on_disk < compactor_.BytesOf(area) / (short_of_space ? 32 : 4);
  });
  counted_garbage_ = counted;
  // Looking copies the list of all files, which is long in a large store.
  if (due.empty()) rest_until_ = SteadyNow() + 20 * (SteadyNow() - begun);
  if (due.empty() || !AwaitFlush()) return false;
  for (const auto& [area, garbage] : due)
    Sweep(area, garbage, sequence, area.first == Table::kRows ? LiveBytesOf(space) : std::nullopt);
  counted_garbage_ = 0;
  for (const auto& [area, garbage] : garbage_.counts())
    counted_garbage_ += compactor_.BytesOnDisk(area, garbage, space);
  return true;
}

void Sweeper::Sweep(const Area& area, uint64_t garbage, uint64_t sequence,
                    std::optional<uint64_t> live_bytes) {
  const absl::Time begun = SteadyNow();
  const uint64_t before = std::max<uint64_t>(compactor_.BytesOf(area), 1);
  const uint64_t freed = std::min(compactor_.BytesOnDisk(area, garbage, ticks_.space()), before);
  const rocksdb::Status status = compactor_.PushDown(
      area, sequence, {live_bytes, 1 - static_cast<double>(freed) / static_cast<double>(before)});
  if (!status.ok()) {
    rest_until_ = SteadyNow() + (DoesNotFit(status) ? kAgainWithoutRoom : kAgainAfterFailure);
    return;
  }
  const Engine::Space space = ticks_.space();
  if (space.free_bytes >= space.budget.puts && compactor_.BytesOf(area) > before - before / 16)
    rest_until_ = SteadyNow() + 4 * (SteadyNow() - begun);
  garbage_.Remove(area, garbage);
}

bool Sweeper::AwaitFlush() {
  sweeping_ = true;
  return ticks_.AwaitFlush();
}

// During a backup, deletions free nothing.
bool Sweeper::HasRoomToErase() const {
  const Engine::Space space = ticks_.space();
  return space.free_bytes >= (compactor_.HasSnapshot() ? space.budget.deletes : space.budget.erasures());
}

// Rows lie in the order of their tokens, so each file of level 0 covers all keys, and a get asks each of
// them. RocksDB merges them when there are eight. After a bulk load, the eighth may never come.
bool Sweeper::MergeLevel0IfQuiet() {
  if (quiet_ticks_ < kQuietTicks) return false;
  if (SteadyNow() < merge_again_at_ || FilesAtLevel(db_, compactor_.Family(Table::kRows), 0) < 2)
    return false;
  const rocksdb::ColumnFamilyMetaData files = compactor_.FilesOf(Table::kRows);
  const rocksdb::LevelMetaData& level0 = files.levels.front();
  if (level0.size < kLevel0BytesMin) return false;
  const CompactionStep step = {level0.files.front().name, FirstLevelOf(db_, compactor_.Family(Table::kRows))};
  const Engine::Space space = ticks_.space();
  // This merge can wait, so it leaves the reserve alone.
  if (BytesOfStep(files, step) > space.RoomAbove(space.budget.puts)) return false;
  const absl::Time begun = SteadyNow();
  if (compactor_.Rewrite(Table::kRows, step).ok()) return true;
  // A merge that meets a bad block would else be tried without a pause.
  merge_again_at_ = SteadyNow() + kAgainAfterFailure + 100 * (SteadyNow() - begun);
  return false;
}

// It rests as long as the file took, so that an upgrade takes at most half of the disk.
void Sweeper::RewriteOneOldFile() {
  const absl::Time begun = SteadyNow();
  if (!old_files_) {
    old_files_.emplace();
    for (const Table table : kAllTables) {
      rocksdb::TablePropertiesCollection files;
      db_.GetPropertiesOfAllTables(compactor_.Family(table), &files)
          .PermitUncheckedError();  // the next start looks again
      for (const auto& [path, properties] : files) {
        if (properties->index_partitions == 0)
          old_files_->emplace_back(table, "/" + std::filesystem::path(path).filename().string());
      }
    }
  }
  const Engine::Space space = ticks_.space();
  if (old_files_->empty() ||
      space.RoomAbove(space.budget.puts) < 2 * compactor_.row_options().target_file_size_base)
    return;
  const auto [table, file] = std::move(old_files_->back());
  old_files_->pop_back();
  // Files of level 0 are few, and soon merged anyway.
  if (const int level = LevelOf(compactor_.FilesOf(table), file).value_or(0); level > 0)
    compactor_.Rewrite(table, {file, level}).PermitUncheckedError();
  rest_until_ = SteadyNow() + (SteadyNow() - begun);
}

}  // namespace gyre
