// Reads RocksDB's properties.
#include "storage/rocks/rocks_pressure.h"

#include <algorithm>
#include <charconv>

#include "storage/rocks/rocks_open.h"

namespace gyre {
namespace {

using Properties = rocksdb::DB::Properties;

double ShareBetween(uint64_t value, uint64_t low, uint64_t high) {
  return value <= low ? 0 : static_cast<double>(value - low) / static_cast<double>(high - low);
}

}  // namespace

uint64_t PropertyOf(rocksdb::DB& db, rocksdb::ColumnFamilyHandle* family, const std::string& property) {
  uint64_t value = 0;
  return db.GetIntProperty(family, property, &value) ? value : 0;
}

uint64_t FilesAtLevel(rocksdb::DB& db, rocksdb::ColumnFamilyHandle* family, size_t level) {
  std::string text;
  db.GetProperty(family, Properties::kNumFilesAtLevelPrefix + std::to_string(level), &text);
  uint64_t files = 0;
  std::from_chars(text.data(), text.data() + text.size(), files);
  return files;
}

Engine::Size SizeOf(const OpenedRocks& opened) {
  rocksdb::DB& db = *opened.db;
  rocksdb::ColumnFamilyHandle* const rows = opened.Family(Table::kRows);
  Engine::Size size = {.keys = PropertyOf(db, rows, Properties::kEstimateNumKeys),
                       .bytes = BlobBytes(db, rows),
                       .cached_bytes = PropertyOf(db, rows, Properties::kBlockCacheUsage),
                       .garbage_bytes = opened.sweeper ? opened.sweeper->garbage_bytes() : 0,
                       .snapshots = PropertyOf(db, rows, Properties::kNumSnapshots)};
  for (rocksdb::ColumnFamilyHandle* family : opened.families) {
    size.bytes += PropertyOf(db, family, Properties::kTotalSstFilesSize);
    size.bytes += PropertyOf(db, family, Properties::kCurSizeAllMemTables);
  }
  for (size_t level = 0; level < size.files.size(); ++level)
    size.files[level] = FilesAtLevel(db, rows, level);
  return size;
}

Engine::Backlog BacklogOf(const OpenedRocks& opened) {
  rocksdb::DB& db = *opened.db;
  rocksdb::ColumnFamilyHandle* const rows = opened.Family(Table::kRows);
  Engine::Backlog backlog = {.slowed = PropertyOf(db, rows, Properties::kActualDelayedWriteRate) > 0,
                             .stopped = PropertyOf(db, rows, Properties::kIsWriteStopped) > 0,
                             .left = opened.merging->stopped()};
  for (rocksdb::ColumnFamilyHandle* family : opened.families) {
    const uint64_t pending = PropertyOf(db, family, Properties::kEstimatePendingCompactionBytes);
    const uint64_t memtables = PropertyOf(db, family, Properties::kNumImmutableMemTable);
    backlog.bytes += pending;
    backlog.pressure = std::max(backlog.pressure, ShareBetween(memtables, kMemtablesSlow, kMemtablesRefuse));
    // Waiting would not help tables that nobody merges.
    if (!opened.merging->keeps_up(*family)) continue;
    backlog.pressure =
        std::max({backlog.pressure, ShareBetween(FilesAtLevel(db, family, 0), kLevel0Slows, kLevel0Refuses),
                  ShareBetween(pending, kPendingBytesSlow, kPendingBytesRefuse)});
  }
  backlog.slowed = backlog.slowed || backlog.pressure > 0;
  return backlog;
}

int FirstLevelOf(rocksdb::DB& db, rocksdb::ColumnFamilyHandle* family) {
  return std::max(1, static_cast<int>(PropertyOf(db, family, rocksdb::DB::Properties::kBaseLevel)));
}

}  // namespace gyre
