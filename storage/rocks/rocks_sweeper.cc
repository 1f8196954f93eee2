// When the sweeper compacts, and which files.
#include "storage/rocks/rocks_sweeper.h"

#include <algorithm>
#include <filesystem>
#include <pthread.h>
#include <rocksdb/metadata.h>
#include <rocksdb/table_properties.h>
#include <sys/resource.h>

#include "storage/rocks/rocks_open.h"
#include "storage/rocks/rocks_pressure.h"
#include "storage/time/steady_now.h"

namespace gyre {
namespace {

using Properties = rocksdb::DB::Properties;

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
    if (std::ranges::find(level.files, name, &rocksdb::SstFileMetaData::name) != level.files.end())
      return level.level;
  }
  return std::nullopt;
}

// Another compaction has some of the files, or has just replaced them.
bool WasOvertaken(const rocksdb::Status& status) { return status.IsAborted() || status.IsInvalidArgument(); }

bool DoesNotFit(const rocksdb::Status& status) { return status.subcode() == rocksdb::Status::kSpaceLimit; }

// How often one step may still be tried again. Each time waits for a call of Tidy.
struct Retries {
  int overtaken = 3600;
  int without_room = 2;  // The free space may have been measured during another step.

  bool TakeOneFor(const rocksdb::Status& failure) {
    if (DoesNotFit(failure)) return without_room-- > 0;
    return WasOvertaken(failure) && overtaken-- > 0;
  }
};

}  // namespace

// Of all rows, before compression. nullopt while some are being counted.
std::optional<uint64_t> Sweeper::LiveBytesOf(const Engine::Space& space) {
  uint64_t sum = 0;
  for (const auto& [prefix, bytes] : space.live_bytes) {
    if (!bytes) return std::nullopt;
    sum += *bytes;
  }
  return sum;
}

Sweeper::Sweeper(std::string path, OpenedRocks& opened, bool by_itself)
    : path_(std::move(path)),
      db_(*opened.db),
      families_(opened.families),
      merging_(*opened.merging),
      blobs_(*opened.blobs),
      fences_(*opened.fences),
      governor_(opened),
      options_(db_.GetOptions(Family(Table::kRows))),
      by_itself_(by_itself),
      garbage_(path_),
      thread_([this] { Loop(); }) {}

Sweeper::~Sweeper() {
  {
    const absl::MutexLock lock(&mutex_);
    stopping_ = true;
  }
  thread_.join();
}

void Sweeper::Applied(std::span<const EngineWrite> writes) {
  uint64_t bytes = 0;
  for (const EngineWrite& write : writes) bytes += write.key.size() + (write.value ? write.value->size() : 0);
  written_.fetch_add(bytes, std::memory_order_relaxed);
  garbage_.Add(writes);
}

void Sweeper::Tidy(const Engine::Space& space, bool may_flush) {
  if (may_flush) Flush(space);
  governor_.PostponeMergesWithoutRoom(space);
  if (moving_blobs_) governor_.PostponeMerges(*Family(Table::kRows));  // they would move blobs, too
  blobs_.SetRoom(space.RoomAbove(space.budget.warning));
  const uint64_t written = written_.exchange(0, std::memory_order_relaxed);
  governor_.SetPace(space, written, sweeping_);
  const absl::MutexLock lock(&mutex_);
  space_ = space;
  const uint64_t scanned = scanned_.exchange(0, std::memory_order_relaxed);
  const bool quiet = written < kQuietBytes && scanned < kQuietScannedBytes;
  quiet_ticks_ = quiet ? std::min(quiet_ticks_ + 1, kQuietTicks) : 0;
  ticked_ = true;
}

// For a sweep, or early because the disk fills up.
void Sweeper::Flush(const Engine::Space& space) {
  if (governor_.IsFlushing()) return;
  bool for_sweep = false;
  {
    const absl::MutexLock lock(&mutex_);
    flush_steps_ = std::max(flush_steps_ - 1, 0);
    for_sweep = flush_steps_ > 0;
  }
  if (for_sweep || governor_.NeedsEarlyFlush(space)) governor_.StartFlush();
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
  if (!garbage_.loaded() && AwaitTick()) EstimateGarbage();
  while (AwaitTick()) {
    sweeping_ = false;
    garbage_.Save();
    CompactAllNow();
    if (!by_itself_ || merging_.stopped()) continue;
    if (const Engine::Space space = LastSpace(); space.free_bytes < space.budget.puts)
      rest_until_ = std::min(rest_until_, SteadyNow() + kAgainAfterFailure);
    if (SteadyNow() >= rest_until_ && !SweepWhatIsDue() && !MergeLevel0IfQuiet()) RewriteOneOldFile();
    ReclaimIfLow();
  }
  garbage_.Save();
}

// False when the sweeper ends.
bool Sweeper::AwaitTick() {
  const absl::MutexLock lock(&mutex_);
  const auto woken = [this]() ABSL_SHARED_LOCKS_REQUIRED(mutex_) { return ticked_ || stopping_; };
  mutex_.Await(absl::Condition(&woken));
  ticked_ = false;
  return !stopping_;
}

// For a store without saved counts, such as one of 0.2. Each deletion in it stands for an entry of average
// size.
void Sweeper::EstimateGarbage() {
  for (const Table table : kAllTables) {
    const rocksdb::ColumnFamilyMetaData files = FilesOf(table);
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
    const rocksdb::LevelMetaData last = FilesOf(table).levels.back();
    if (status.ok()) status = PushDown({table, ""}, sequence, Survivors());
    // Those that nothing was pushed into.
    for (const rocksdb::SstFileMetaData& file : last.files) {
      if (status.ok()) status = Rewrite(table, {file.name, last.level});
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
  const Engine::Space space = LastSpace();
  const bool short_of_space = space.free_bytes < space.budget.hints;
  const uint64_t sequence = db_.GetLatestSequenceNumber();
  // The room for deletes can be a tiny share of a large store, and be spread over many keyspaces. They must
  // be swept before that room is used up.
  const uint64_t urgent = space.free_bytes < space.budget.puts && !HasSnapshot()
                              ? space.budget.restart / std::max<size_t>(due.size(), 1)
                              : UINT64_MAX;
  uint64_t counted = 0;
  std::erase_if(due, [&](const auto& each) {
    const auto& [area, garbage] = each;
    if (garbage < std::min(urgent, short_of_space ? kGarbageMin / 8 : kGarbageMin)) return true;
    const uint64_t on_disk = BytesOnDisk(area, garbage);
    counted += on_disk;
    return garbage < urgent && on_disk < BytesOf(area) / (short_of_space ? 32 : 4);
  });
  counted_garbage_ = counted;
  // Looking copies the list of all files, which is long in a large store.
  if (due.empty()) rest_until_ = SteadyNow() + 20 * (SteadyNow() - begun);
  if (due.empty() || !AwaitFlush()) return false;
  for (const auto& [area, garbage] : due)
    Sweep(area, garbage, sequence, area.first == Table::kRows ? LiveBytesOf(space) : std::nullopt);
  counted_garbage_ = 0;
  for (const auto& [area, garbage] : garbage_.counts()) counted_garbage_ += BytesOnDisk(area, garbage);
  return true;
}

void Sweeper::Sweep(const Area& area, uint64_t garbage, uint64_t sequence,
                    std::optional<uint64_t> live_bytes) {
  const absl::Time begun = SteadyNow();
  const uint64_t before = std::max<uint64_t>(BytesOf(area), 1);
  const uint64_t freed = std::min(BytesOnDisk(area, garbage), before);
  const rocksdb::Status status =
      PushDown(area, sequence, {live_bytes, 1 - static_cast<double>(freed) / static_cast<double>(before)});
  if (!status.ok()) {
    rest_until_ = SteadyNow() + (DoesNotFit(status) ? kAgainWithoutRoom : kAgainAfterFailure);
    return;
  }
  const Engine::Space space = LastSpace();
  if (space.free_bytes >= space.budget.puts && BytesOf(area) > before - before / 16)
    rest_until_ = SteadyNow() + 4 * (SteadyNow() - begun);
  garbage_.Remove(area, garbage);
}

// Whole files, because a sweep rewrites them with all other keyspaces that they hold.
uint64_t Sweeper::BytesOf(const Area& area) const {
  const auto& [table, prefix] = area;
  uint64_t bytes = PropertyOf(db_, Family(table), Properties::kCurSizeAllMemTables);
  const rocksdb::ColumnFamilyMetaData files = FilesOf(table);
  for (const rocksdb::LevelMetaData& level : files.levels) {
    for (const rocksdb::SstFileMetaData& file : level.files)
      bytes += HasKeysWith(file, prefix) ? file.size : 0;
  }
  return bytes;
}

// Garbage is counted before compression. It is taken to have shrunk as much as the rows that are left.
// 0 while those are being counted.
uint64_t Sweeper::BytesOnDisk(const Area& area, uint64_t garbage) const {
  uint64_t written = garbage;
  if (area.first == Table::kRows) {
    const absl::MutexLock lock(&mutex_);
    const auto live = space_.live_bytes.find(area.second);
    if (live != space_.live_bytes.end() && !live->second) return 0;
    if (live != space_.live_bytes.end()) written += *live->second;
  }
  const uint64_t on_disk = BytesOf(area);
  if (on_disk >= written) return garbage;
  return static_cast<uint64_t>(static_cast<double>(garbage) / static_cast<double>(written) *
                               static_cast<double>(on_disk));
}

// Two flushes, as RocksDB may lose the first request, and a third step that sees them ended. False when the
// sweeper ends.
bool Sweeper::AwaitFlush() {
  sweeping_ = true;
  const absl::MutexLock lock(&mutex_);
  flush_steps_ = 3;
  const auto over = [this]() ABSL_SHARED_LOCKS_REQUIRED(mutex_) { return flush_steps_ == 0 || stopping_; };
  mutex_.Await(absl::Condition(&over));
  return !stopping_;
}

rocksdb::Status Sweeper::PushDown(const Area& area, uint64_t sequence, const Survivors& survivors) {
  const auto& [table, prefix] = area;
  for (Retries retries;;) {
    const rocksdb::ColumnFamilyMetaData files = FilesOf(table);
    const int first_level = FirstLevelOf(db_, Family(table));
    const auto next = NextStepDown(files, first_level, prefix, sequence);
    if (!next) return rocksdb::Status::OK();
    const Engine::Space space = LastSpace();
    // A step keeps deleted values for a backup's snapshot, and if their deletions are still in a file above.
    const bool pinned = HasSnapshot();
    const bool keeps_deleted = pinned || next != NextStepDown(files, first_level, "", sequence);
    const uint64_t needed = std::min(BytesOfStep(files, *next),
                                     keeps_deleted ? UINT64_MAX : survivors.bytes.value_or(UINT64_MAX));
    std::optional<CompactionStep> step;
    for (const uint64_t room : RoomsForStep(space)) {
      if (!step && needed <= room) step = next;
      if (!step && !pinned) step = SmallerStep(files, *next, room);
    }
    rocksdb::Status status = rocksdb::Status::SpaceLimit();
    if (step != next && LiveBytesOf(space).value_or(UINT64_MAX) < survivors.bytes.value_or(0) / 4 * 3)
      return status;  // Much was deleted meanwhile, so a new sweep has less to rewrite.
    if (step) {
      // RocksDB's own would count on the same room.
      if (step != next || space.free_bytes < space.budget.hints) governor_.PostponeMerges(*Family(table));
      status = Compact(table, *step);
    } else if (retries.without_room == 0) {
      status = Rewrite(table, *next, pinned ? 1 : survivors.share);
    }
    garbage_.Save();  // a sweep can take hours
    if (status.ok()) retries = {};
    if (!status.ok() && !(retries.TakeOneFor(status) && AwaitTick())) return status;
  }
}

// The sizes of step to try, in bytes, ascending. While a step runs, its output counts against the budget. So
// the first size disturbs other writes little, and only the last takes all that a compaction may.
std::vector<uint64_t> Sweeper::RoomsForStep(const Engine::Space& space) const {
  const auto beside_puts = [&](uint64_t threshold) {
    const uint64_t room = space.RoomAbove(threshold);
    return room - std::min(governor_.RoomForPuts(space), room / 2);
  };
  const uint64_t most = beside_puts(space.budget.restart);
  const uint64_t within_reserve =
      std::min(space.RoomAbove(space.budget.tombstones), space.budget.repairs) / 2;
  std::vector<uint64_t> rooms = {std::min(most, std::max(beside_puts(space.budget.puts), within_reserve))};
  while (rooms.back() < most) rooms.push_back(rooms.back() + std::min(most - rooms.back(), most / 8 + 1));
  return rooms;
}

// During a backup, deletions free nothing.
bool Sweeper::HasRoomToErase() const {
  const Engine::Space space = LastSpace();
  return space.free_bytes >= (HasSnapshot() ? space.budget.deletes : space.budget.erasures());
}

bool Sweeper::HasSnapshot() const {
  return PropertyOf(db_, Family(Table::kRows), Properties::kNumSnapshots) > 0;
}

// `live_share`: how much of the step's files will be left. If that ran into the end of the disk, so would the
// write-ahead log.
rocksdb::Status Sweeper::Rewrite(Table table, const CompactionStep& step, double live_share) {
  const double needed = live_share * static_cast<double>(BytesOfStep(FilesOf(table), step));
  const Engine::Space space = LastSpace();
  if (needed <= static_cast<double>(space.RoomAbove(space.budget.restart))) return Compact(table, step);
  return rocksdb::Status::SpaceLimit("a compaction needs up to " +
                                     std::to_string((static_cast<uint64_t>(needed) >> 20) + 1) + " MiB");
}

rocksdb::Status Sweeper::Compact(Table table, const CompactionStep& step) {
  rocksdb::CompactionOptions compaction;
  // If RocksDB is left to choose, it asserts that the step writes no level above the first.
  compaction.compression = options_.compression_per_level.back();
  compaction.output_file_size_limit = options_.target_file_size_base;
  fences_.SetFor(FilesOf(table), step);
  rocksdb::Status status = db_.CompactFiles(compaction, Family(table), {step.file}, step.level);
  fences_.Clear();
  if (status.ok() && table == Table::kRows) blobs_.Wake();
  return status;
}

// Rows lie in the order of their tokens, so each file of level 0 covers all keys, and a get asks each of
// them. RocksDB merges them when there are eight. After a bulk load, the eighth may never come.
bool Sweeper::MergeLevel0IfQuiet() {
  uint64_t room = 0;  // this merge can wait, so it leaves the reserve alone
  {
    const absl::MutexLock lock(&mutex_);
    if (quiet_ticks_ < kQuietTicks) return false;
    room = space_.RoomAbove(space_.budget.puts);
  }
  if (SteadyNow() < merge_again_at_ || FilesAtLevel(db_, Family(Table::kRows), 0) < 2) return false;
  const rocksdb::ColumnFamilyMetaData files = FilesOf(Table::kRows);
  const rocksdb::LevelMetaData& level0 = files.levels.front();
  if (level0.size < kLevel0BytesMin) return false;
  const CompactionStep step = {level0.files.front().name, FirstLevelOf(db_, Family(Table::kRows))};
  if (BytesOfStep(files, step) > room) return false;
  const absl::Time begun = SteadyNow();
  if (Rewrite(Table::kRows, step).ok()) return true;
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
      db_.GetPropertiesOfAllTables(Family(table), &files)
          .PermitUncheckedError();  // the next start looks again
      for (const auto& [path, properties] : files) {
        if (properties->index_partitions == 0)
          old_files_->emplace_back(table, "/" + std::filesystem::path(path).filename().string());
      }
    }
  }
  {
    const absl::MutexLock lock(&mutex_);
    if (old_files_->empty() || space_.RoomAbove(space_.budget.puts) < 2 * options_.target_file_size_base)
      return;
  }
  const auto [table, file] = std::move(old_files_->back());
  old_files_->pop_back();
  // Files of level 0 are few, and soon merged anyway.
  if (const int level = LevelOf(FilesOf(table), file).value_or(0); level > 0)
    Rewrite(table, {file, level}).PermitUncheckedError();
  rest_until_ = SteadyNow() + (SteadyNow() - begun);
}

Engine::Space Sweeper::LastSpace() const {
  const absl::MutexLock lock(&mutex_);
  return space_;
}

rocksdb::ColumnFamilyMetaData Sweeper::FilesOf(Table table) const {
  rocksdb::ColumnFamilyMetaData files;
  db_.GetColumnFamilyMetaData(Family(table), &files);
  return files;
}

}  // namespace gyre
