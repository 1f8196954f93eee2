// Measures the garbage in the files, and decides whether reclaiming it is worthwhile.
#include "storage/rocks/rocks_low_disk.h"

#include <algorithm>
#include <rocksdb/metadata.h>
#include <rocksdb/table_properties.h>

#include "storage/rocks/rocks_open.h"
#include "storage/time/steady_now.h"

namespace gyre {
namespace {

uint64_t PartOfBytes(uint64_t bytes, uint64_t part, uint64_t whole) {
  if (whole == 0) return 0;
  return static_cast<uint64_t>(static_cast<double>(bytes) * static_cast<double>(part) /
                               static_cast<double>(whole));
}

// A compaction sets a sequence number to 0 once no older version of the key is left.
bool MayHideOldVersions(const rocksdb::SstFileMetaData& file) { return file.largest_seqno != 0; }

// The size of those files, with their share of the blobs. They hide about as much at most, because a write
// that shrinks an entry has counted the difference.
uint64_t UnmergedBytes(const rocksdb::ColumnFamilyMetaData& files) {
  uint64_t bytes = 0;
  for (const rocksdb::LevelMetaData& level : files.levels) {
    for (const rocksdb::SstFileMetaData& file : level.files)
      bytes += MayHideOldVersions(file) ? file.size : 0;
  }
  return bytes + PartOfBytes(files.blob_file_size, bytes, files.size);
}

// Reclaiming may rewrite the whole table. This is worthwhile if it frees a quarter, or doubles the room for
// puts.
bool IsWorthReclaiming(uint64_t garbage, const rocksdb::ColumnFamilyMetaData& files,
                       const Engine::Space& space) {
  constexpr uint64_t kBytesMin = 256 << 10;
  const uint64_t quarter = (files.size + files.blob_file_size) / 4;
  return garbage >= std::max({std::min(quarter, space.RoomAbove(space.budget.puts)), space.budget.restart / 2,
                              kBytesMin});
}

std::optional<CompactionStep> NextFileWithBlobs(const rocksdb::ColumnFamilyMetaData& files,
                                                uint64_t last_file) {
  for (const rocksdb::LevelMetaData& level : std::span(files.levels).subspan(1)) {
    for (const rocksdb::SstFileMetaData& file : level.files) {
      if (file.oldest_blob_file_number != 0 && file.oldest_blob_file_number <= last_file)
        return CompactionStep{file.name, level.level};
    }
  }
  return std::nullopt;
}

// Ascending keys that enclose all files, with a few hundred files between neighbours.
std::vector<std::string> SliceBounds(const rocksdb::ColumnFamilyMetaData& files) {
  constexpr size_t kFilesPerSlice = 256;
  std::vector<std::string> bounds = {""};
  const std::vector<rocksdb::SstFileMetaData>& last = files.levels.back().files;
  for (size_t i = kFilesPerSlice; i < last.size(); i += kFilesPerSlice) bounds.push_back(last[i].smallestkey);
  std::string end;
  for (const rocksdb::LevelMetaData& level : files.levels) {
    for (const rocksdb::SstFileMetaData& file : level.files) end = std::max(end, file.largestkey);
  }
  bounds.push_back(end + '\0');
  return bounds;
}

}  // namespace

LowDiskReclaimer::LowDiskReclaimer(OpenedRocks& opened, Compactor& compactor, Governor& governor,
                                   const SweepTicks& ticks)
    : db_(*opened.db),
      merging_(*opened.merging),
      blobs_(*opened.blobs),
      compactor_(compactor),
      governor_(governor),
      ticks_(ticks) {}

void LowDiskReclaimer::ReclaimIfLow(const Garbage& counted) {
  const Engine::Space space = ticks_.space();
  const bool others_lack_room = blobs_.lacks_room() || !merging_.keeps_up(*compactor_.Family(Table::kRows));
  if (space.free_bytes >= space.budget.warning && !others_lack_room) {
    garbage_bytes_ = 0;
    return;
  }
  const absl::Time begun = SteadyNow();
  if (begun < reclaim_again_at_) return;
  const uint64_t measured = MeasureGarbage(space);
  // Measuring may open every file.
  reclaim_again_at_ = SteadyNow() + 20 * (SteadyNow() - begun);
  const rocksdb::ColumnFamilyMetaData rows = compactor_.FilesOf(Table::kRows);
  // The size of the live rows can be an estimate, so a small excess proves nothing by itself.
  const bool is_certain = measured > (rows.size + rows.blob_file_size) / 16;
  garbage_bytes_ = (is_certain ? measured : std::min(measured, UnmergedBytes(rows))) + BlobGarbageOf(rows);
  if (compactor_.HasSnapshot()) return;

  const auto rest_after_failure = [&](const rocksdb::Status& status) {
    if (status.IsCorruption() || (status.IsIOError() && !DoesNotFit(status)))
      reclaim_again_at_ = SteadyNow() + absl::Seconds(30);
  };
  // Deleted rows are left to a sweep, which flushes their tombstones first, and so has less to rewrite.
  uint64_t uncounted = measured;
  for (const auto& [area, bytes] : counted.counts()) {
    if (area.first == Table::kRows)
      uncounted -= std::min(uncounted, compactor_.BytesOnDisk(area, bytes, space));
  }
  // The small tables go first, which makes room for the steps of the rows.
  for (const Table table : {Table::kMeta, Table::kHints, Table::kCollect, Table::kRows}) {
    const rocksdb::ColumnFamilyMetaData files = compactor_.FilesOf(table);
    // The measurement misses garbage among blobs that compress well.
    const bool is_measured = table == Table::kRows && files.blob_file_size <= files.size / 16;
    const uint64_t garbage = std::min(UnmergedBytes(files), is_measured ? uncounted : UINT64_MAX);
    if (!IsWorthReclaiming(garbage, files, space)) continue;
    // A step that fits only by this estimate must not compete with puts.
    const bool may_estimate = is_measured && space.free_bytes < space.budget.puts;
    const double dead_share = std::min(static_cast<double>(garbage) / static_cast<double>(files.size), 1.0);
    rest_after_failure(MergeAllLevels(table, may_estimate ? 1 - dead_share : 1));
  }
  rest_after_failure(CollectBlobs());
  compacting_ = false;
}

// The bytes by which the files of rows exceed the live rows, apart from the known garbage in blob files.
uint64_t LowDiskReclaimer::MeasureGarbage(const Engine::Space& space) const {
  const std::optional<uint64_t> live = LiveBytesOf(space);
  if (!live) return 0;
  const rocksdb::ColumnFamilyMetaData files = compactor_.FilesOf(Table::kRows);
  // A large store is read in slices, so that closing it need not wait for all of its files.
  rocksdb::TablePropertiesCollection tables;
  const std::vector<std::string> bounds = SliceBounds(files);
  for (size_t i = 1; i < bounds.size(); ++i) {
    const rocksdb::Range slice(bounds[i - 1], bounds[i]);
    if (!db_.GetPropertiesOfTablesInRange(compactor_.Family(Table::kRows), &slice, 1, &tables).ok()) return 0;
    if (ticks_.stopping()) return 0;
  }
  const uint64_t blobs = files.blob_file_size - BlobGarbageOf(files);
  constexpr uint64_t kKeySuffixBytes = 8;  // RocksDB's sequence number and type
  uint64_t uncompressed = blobs;
  for (const auto& [path, table] : tables)
    uncompressed += table->raw_key_size - kKeySuffixBytes * table->num_entries + table->raw_value_size;
  return PartOfBytes(files.size + blobs, uncompressed - std::min(uncompressed, *live), uncompressed);
}

rocksdb::Status LowDiskReclaimer::MergeAllLevels(Table table, double live_share) {
  compacting_ = true;
  rocksdb::Status status =
      compactor_.PushDown({table, ""}, db_.GetLatestSequenceNumber(), {.share = live_share});
  const rocksdb::LevelMetaData last = compactor_.FilesOf(table).levels.back();
  for (const rocksdb::SstFileMetaData& file : last.files) {
    if (!status.ok() || compactor_.HasSnapshot()) break;
    if (!MayHideOldVersions(file) || file.size > compactor_.RoomsForStep(ticks_.space()).back()) continue;
    status = compactor_.Rewrite(table, {file.name, last.level});
    if (DoesNotFit(status) || WasOvertaken(status)) status = rocksdb::Status::OK();
  }
  return status;
}

// Empties the oldest blob files, a few at a time. It makes at most one pass, so that other sweeps get their
// turn.
rocksdb::Status LowDiskReclaimer::CollectBlobs() {
  const auto is_due = [&](const rocksdb::ColumnFamilyMetaData& files) {
    return !files.blob_files.empty() && (!compactor_.row_options().enable_blob_files ||
                                         IsWorthReclaiming(BlobGarbageOf(files), files, ticks_.space()));
  };
  rocksdb::ColumnFamilyMetaData files = compactor_.FilesOf(Table::kRows);
  if (!is_due(files)) return rocksdb::Status::OK();
  const uint64_t newest = files.blob_files.back().blob_file_number;
  rocksdb::Status status = MergeAllLevels(Table::kRows);
  for (uint64_t emptied = 0; status.ok();) {
    files = compactor_.FilesOf(Table::kRows);
    const std::vector<uint64_t> rooms = compactor_.RoomsForStep(ticks_.space());
    const uint64_t for_sst = std::min(files.size, compactor_.row_options().target_file_size_base);
    // Nothing is freed before the end of a batch, and puts continue meanwhile. So it is no larger than is
    // needed to make the rewriting of the SST files worthwhile.
    const uint64_t batch = std::min(rooms.front() / 2, std::max<uint64_t>(256 << 20, files.size));
    const OldestBlobs oldest = OldestBlobsOf(files, batch, newest);
    if (!is_due(files) || oldest.last_file <= emptied) break;
    if (oldest.live_bytes + for_sst > rooms.back()) return rocksdb::Status::SpaceLimit();
    emptied = oldest.last_file;
    status = EmptyBlobFiles(emptied);
  }
  return status;
}

// Rewrites each SST file that refers to a blob file up to that number. RocksDB then deletes those blob files.
rocksdb::Status LowDiskReclaimer::EmptyBlobFiles(uint64_t last_file) {
  rocksdb::ColumnFamilyHandle* const rows = compactor_.Family(Table::kRows);
  rocksdb::Status status;
  moving_blobs_ = true;
  for (size_t left = compactor_.FilesOf(Table::kRows).file_count; left > 0 && status.ok(); --left) {
    const rocksdb::ColumnFamilyMetaData files = compactor_.FilesOf(Table::kRows);
    const std::optional<CompactionStep> step = NextFileWithBlobs(files, last_file);
    if (!step) break;
    governor_.PostponeMerges(*rows);
    // The cutoff is a share of the blob files, and each step changes their number.
    const OldestBlobs rest = OldestBlobsOf(files, UINT64_MAX, last_file);
    if (rest.live_bytes > compactor_.RoomsForStep(ticks_.space()).back()) {
      status = rocksdb::Status::SpaceLimit();
      break;
    }
    status = db_.SetOptions(rows, {{"enable_blob_garbage_collection", "true"},
                                   {"blob_garbage_collection_age_cutoff", std::to_string(rest.age_cutoff)}});
    if (status.ok()) status = compactor_.Rewrite(Table::kRows, *step);
  }
  // The option changes even if RocksDB cannot write its file of options.
  db_.SetOptions(rows, {{"enable_blob_garbage_collection", "false"}}).PermitUncheckedError();
  moving_blobs_ = false;
  return status;
}

}  // namespace gyre
