// RocksDB, open, as the engine and what is left of a damaged store share it: for storage/rocks_*.cc only.
#pragma once

#include <absl/status/statusor.h>
#include <memory>
#include <rocksdb/db.h>
#include <rocksdb/env.h>
#include <rocksdb/snapshot.h>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "storage/rocks/compaction/rocks_blobs.h"
#include "storage/rocks/compaction/rocks_steps.h"
#include "storage/rocks/rocks_engine.h"
#include "storage/rocks/rocks_merging.h"
#include "storage/rocks/rocks_pace.h"
#include "storage/rocks/rocks_sweeper.h"
#include "storage/rocks/rocks_synced.h"

namespace gyre {

// Of threads that write SST files: requests go first.
inline constexpr int kBackgroundNice = 10;

// The database and its column families, by table.
struct OpenedRocks {
  OpenedRocks() = default;
  OpenedRocks(const OpenedRocks&) = delete;
  OpenedRocks& operator=(const OpenedRocks&) = delete;
  ~OpenedRocks();

  rocksdb::ColumnFamilyHandle* Family(Table table) const { return families[static_cast<size_t>(table)]; }

  std::unique_ptr<rocksdb::Env> env;  // outlives `db`
  std::shared_ptr<Merging> merging;
  std::shared_ptr<BlobSweeper> blobs = std::make_shared<BlobSweeper>();
  std::shared_ptr<Fences> fences = std::make_shared<Fences>();
  std::shared_ptr<BackgroundPace> pace = std::make_shared<BackgroundPace>();
  std::shared_ptr<SyncedNote> synced = std::make_shared<SyncedNote>();
  std::unique_ptr<rocksdb::DB> db;
  std::vector<rocksdb::ColumnFamilyHandle*> families;
  std::unique_ptr<Sweeper> sweeper;              // null in a damaged store
  std::set<const rocksdb::Snapshot*> snapshots;  // that are not released yet
};

// `damaged`: whatever can be read of it; nothing is merged then, so that its tables stay as they are.
absl::StatusOr<std::shared_ptr<OpenedRocks>> OpenRocks(const std::string& path, const RocksOptions& options,
                                                       bool damaged = false);

// For SST files outside of an open store, and for a store that only takes some in. Nothing is compacted.
rocksdb::Options OptionsForFiles();

// The engine on it.
std::unique_ptr<Engine> MakeRocksEngine(std::string path, const RocksOptions& options,
                                        std::shared_ptr<OpenedRocks> opened);

// How everything is read. A scan that honours deletions of ranges ends, as if it were complete, at a table of
// a lower level that cannot be opened or whose first block cannot be read (RocksDB 7.8). So nobody writes
// such deletions, and nobody looks for them.
inline rocksdb::ReadOptions ToRead() {
  rocksdb::ReadOptions read;
  read.ignore_range_deletions = true;
  return read;
}

// One of Engine's errors, as a sentence that names the directory.
absl::Status StatusOf(const rocksdb::Status& status, const std::string& path);
// Whether the disk is full, has no inodes left, or has reached a quota.
bool LacksSpace(const rocksdb::Status& status);

inline rocksdb::Slice SliceOf(std::string_view bytes) { return {bytes.data(), bytes.size()}; }
inline std::string_view ViewOf(const rocksdb::Slice& slice) { return {slice.data(), slice.size()}; }

}  // namespace gyre
