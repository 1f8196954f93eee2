// Carries out compactions in steps that fit the space budget: for storage/rocks only.
//
// It does one small compaction at a time (rocks_steps.h), by CompactFiles. CompactRange would first wait for
// a flush, and RocksDB 7.8 can lose a request to flush several memtables.
#pragma once

#include <cstdint>
#include <optional>
#include <rocksdb/db.h>
#include <vector>

#include "storage/engine.h"
#include "storage/rocks/compaction/rocks_garbage.h"
#include "storage/rocks/compaction/rocks_steps.h"
#include "storage/rocks/compaction/rocks_ticks.h"
#include "storage/rocks/rocks_governor.h"

namespace gyre {

// Another compaction has some of the files, or has just replaced them.
bool WasOvertaken(const rocksdb::Status& status);
// The budget has no room for a step.
bool DoesNotFit(const rocksdb::Status& status);
// The bytes of all rows, before compression. nullopt while some are being counted.
std::optional<uint64_t> LiveBytesOf(const Engine::Space& space);

// Threads: PushDown and Rewrite from the sweeper's thread, the others from any.
class Compactor {
 public:
  using Area = Garbage::Area;
  // What a compaction will keep.
  struct Survivors {
    std::optional<uint64_t> bytes = {};  // of the whole table
    // Of the area's files. One step can keep far more, as when only the oldest rows have expired. So it is
    // relied on only if no smaller step fits.
    double share = 1;
  };

  // All arguments must outlive this.
  Compactor(OpenedRocks& opened, Governor& governor, Garbage& garbage, SweepTicks& ticks);

  // Moves the area's entries, up to that sequence number, into the last level. This can take hours.
  rocksdb::Status PushDown(const Area& area, uint64_t sequence, const Survivors& survivors);
  // Takes one step if it fits. `live_share` says how much of the step's files will be left.
  rocksdb::Status Rewrite(Table table, const CompactionStep& step, double live_share = 1);
  // To be called at each tick. With a snapshot, a key can have two versions, and RocksDB 7.8 may end a file
  // between them. Files that share keys can only be compacted together, which might never fit.
  void KeepVersionsInOneFile();
  // The sizes of step to try, in bytes, ascending. While a step runs, its output counts against the budget.
  // So the first size disturbs other writes little, and only the last takes all that a compaction may.
  std::vector<uint64_t> RoomsForStep(const Engine::Space& space) const;

  // Counts whole files, because a compaction rewrites them with all other keyspaces that they hold.
  uint64_t BytesOf(const Area& area) const;
  // Converts garbage, which is counted before compression. It is taken to have shrunk as much as the rows
  // that are left. Returns 0 while those are being counted.
  uint64_t BytesOnDisk(const Area& area, uint64_t garbage, const Engine::Space& space) const;
  bool HasSnapshot() const;
  rocksdb::ColumnFamilyMetaData FilesOf(Table table) const;
  rocksdb::ColumnFamilyHandle* Family(Table table) const { return families_[static_cast<size_t>(table)]; }
  const rocksdb::Options& row_options() const { return options_; }

 private:
  rocksdb::Status Compact(Table table, const CompactionStep& step);

  rocksdb::DB& db_;
  const std::vector<rocksdb::ColumnFamilyHandle*> families_;
  const rocksdb::Options options_;
  BlobSweeper& blobs_;
  Fences& fences_;
  Governor& governor_;
  Garbage& garbage_;
  SweepTicks& ticks_;
};

}  // namespace gyre
