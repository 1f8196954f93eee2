// How large a step may be, and what is tried if it does not fit.
#include "storage/rocks/rocks_compactor.h"

#include <algorithm>
#include <rocksdb/metadata.h>
#include <string>

#include "storage/rocks/rocks_open.h"
#include "storage/rocks/rocks_pressure.h"

namespace gyre {
namespace {

using Properties = rocksdb::DB::Properties;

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

bool WasOvertaken(const rocksdb::Status& status) { return status.IsAborted() || status.IsInvalidArgument(); }

bool DoesNotFit(const rocksdb::Status& status) { return status.subcode() == rocksdb::Status::kSpaceLimit; }

std::optional<uint64_t> LiveBytesOf(const Engine::Space& space) {
  uint64_t sum = 0;
  for (const auto& [prefix, bytes] : space.live_bytes) {
    if (!bytes) return std::nullopt;
    sum += *bytes;
  }
  return sum;
}

Compactor::Compactor(OpenedRocks& opened, Governor& governor, Garbage& garbage, SweepTicks& ticks)
    : db_(*opened.db),
      families_(opened.families),
      options_(db_.GetOptions(Family(Table::kRows))),
      blobs_(*opened.blobs),
      fences_(*opened.fences),
      governor_(governor),
      garbage_(garbage),
      ticks_(ticks) {}

rocksdb::Status Compactor::PushDown(const Area& area, uint64_t sequence, const Survivors& survivors) {
  const auto& [table, prefix] = area;
  for (Retries retries;;) {
    const rocksdb::ColumnFamilyMetaData files = FilesOf(table);
    const int first_level = FirstLevelOf(db_, Family(table));
    const auto next = NextStepDown(files, first_level, prefix, sequence);
    if (!next) return rocksdb::Status::OK();
    const Engine::Space space = ticks_.space();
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
    if (!status.ok() && !(retries.TakeOneFor(status) && ticks_.AwaitTick())) return status;
  }
}

std::vector<uint64_t> Compactor::RoomsForStep(const Engine::Space& space) const {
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

void Compactor::KeepVersionsInOneFile() {
  fences_.CutBetweenKeysAfter(HasSnapshot() ? options_.target_file_size_base / 2 : UINT64_MAX);
}

bool Compactor::HasSnapshot() const {
  return PropertyOf(db_, Family(Table::kRows), Properties::kNumSnapshots) > 0;
}

// If a step ran into the end of the disk, so would the write-ahead log.
rocksdb::Status Compactor::Rewrite(Table table, const CompactionStep& step, double live_share) {
  const double needed = live_share * static_cast<double>(BytesOfStep(FilesOf(table), step));
  const Engine::Space space = ticks_.space();
  if (needed <= static_cast<double>(space.RoomAbove(space.budget.restart))) return Compact(table, step);
  return rocksdb::Status::SpaceLimit("a compaction needs up to " +
                                     std::to_string((static_cast<uint64_t>(needed) >> 20) + 1) + " MiB");
}

rocksdb::Status Compactor::Compact(Table table, const CompactionStep& step) {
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

uint64_t Compactor::BytesOf(const Area& area) const {
  const auto& [table, prefix] = area;
  uint64_t bytes = PropertyOf(db_, Family(table), Properties::kCurSizeAllMemTables);
  const rocksdb::ColumnFamilyMetaData files = FilesOf(table);
  for (const rocksdb::LevelMetaData& level : files.levels) {
    for (const rocksdb::SstFileMetaData& file : level.files)
      bytes += HasKeysWith(file, prefix) ? file.size : 0;
  }
  return bytes;
}

uint64_t Compactor::BytesOnDisk(const Area& area, uint64_t garbage, const Engine::Space& space) const {
  uint64_t written = garbage;
  if (area.first == Table::kRows) {
    const auto live = space.live_bytes.find(area.second);
    if (live != space.live_bytes.end() && !live->second) return 0;
    if (live != space.live_bytes.end()) written += *live->second;
  }
  const uint64_t on_disk = BytesOf(area);
  if (on_disk >= written) return garbage;
  return static_cast<uint64_t>(static_cast<double>(garbage) / static_cast<double>(written) *
                               static_cast<double>(on_disk));
}

rocksdb::ColumnFamilyMetaData Compactor::FilesOf(Table table) const {
  rocksdb::ColumnFamilyMetaData files;
  db_.GetColumnFamilyMetaData(Family(table), &files);
  return files;
}

}  // namespace gyre
