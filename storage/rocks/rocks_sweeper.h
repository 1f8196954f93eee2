// Gives back the space of what was erased: for storage/rocks_*.cc only.
//
// RocksDB compacts when a level outgrows its size. A deletion is tiny, so deleting a terabyte outgrows
// nothing, and the terabyte stays on disk. The sweeper therefore counts the bytes that writes free, by
// keyspace. When they are a quarter of a keyspace it pushes that keyspace's SST files down to the last level,
// where deletions meet the values. So it rewrites about three bytes for each byte that comes back. It rests
// longer after a sweep that found little, as when ordinary compactions were quicker.
//
// The Compactor carries that out. The sweeper's thread also runs the LowDiskReclaimer and TrimBlockCache.
//
// When it has nothing else to do, it makes reads cheaper. It merges level 0 while the store is quiet, and it
// rewrites the files of earlier releases, whose indexes are not partitioned.
#pragma once

#include <absl/base/thread_annotations.h>
#include <absl/status/statusor.h>
#include <absl/synchronization/mutex.h>
#include <absl/time/time.h>
#include <algorithm>
#include <atomic>
#include <cstdint>
#include <optional>
#include <rocksdb/db.h>
#include <span>
#include <string>
#include <thread>
#include <utility>
#include <vector>

#include "storage/engine.h"
#include "storage/rocks/compaction/rocks_blobs.h"
#include "storage/rocks/compaction/rocks_garbage.h"
#include "storage/rocks/rocks_compactor.h"
#include "storage/rocks/rocks_governor.h"
#include "storage/rocks/rocks_low_disk.h"
#include "storage/rocks/rocks_merging.h"

namespace gyre {

struct OpenedRocks;

// Threads: Applied and Tidy from the thread that writes, the others from any.
class Sweeper {
 public:
  // `opened` must outlive this. Unless `by_itself`, it compacts only when it is asked to.
  Sweeper(std::string path, OpenedRocks& opened, bool by_itself);
  // Waits for the compaction under way.
  ~Sweeper();

  void Applied(std::span<const EngineWrite> writes);
  // A scan has read so many bytes.
  void Scanned(uint64_t bytes) { scanned_.fetch_add(bytes, std::memory_order_relaxed); }
  // As Engine::Tidy. Nothing happens between its calls but what was begun.
  void Tidy(const Engine::Space& space, bool may_flush);

  // As Engine::StartCompaction and Engine::CompactionEnded.
  void CompactAll();
  absl::StatusOr<bool> CompactedAll() const;
  // Whether a drop may write deletions. Removing whole files needs no room.
  bool HasRoomToErase() const;
  // As in Engine::Size.
  uint64_t garbage_bytes() const { return std::max(counted_garbage_.load(), low_disk_.garbage_bytes()); }

 private:
  using Area = Garbage::Area;

  void Loop();
  void EstimateGarbage();
  void CompactAllNow();
  bool SweepWhatIsDue();
  void Sweep(const Area& area, uint64_t garbage, uint64_t sequence, std::optional<uint64_t> live_bytes);
  bool AwaitFlush();
  bool MergeLevel0IfQuiet();
  void RewriteOneOldFile();
  void Flush(const Engine::Space& space);

  const std::string path_;
  rocksdb::DB& db_;
  const std::vector<rocksdb::ColumnFamilyHandle*> families_;
  Merging& merging_;
  BlobSweeper& blobs_;
  Governor governor_;
  const bool by_itself_;
  Garbage garbage_;
  SweepTicks ticks_;
  Compactor compactor_;
  LowDiskReclaimer low_disk_;
  std::atomic<int> quiet_ticks_ = 0;           // calls of Tidy in a row, with little work between them
  std::atomic<uint64_t> written_ = 0;          // bytes, since the last call of Tidy
  std::atomic<uint64_t> scanned_ = 0;          // the same
  std::atomic<bool> sweeping_ = false;         // for space, or because it was asked to
  std::atomic<uint64_t> counted_garbage_ = 0;  // bytes on disk, by garbage_

  mutable absl::Mutex mutex_;
  uint64_t all_asked_ ABSL_GUARDED_BY(mutex_) = 0;  // counts the calls of CompactAll
  uint64_t all_answered_ ABSL_GUARDED_BY(mutex_) = 0;
  absl::Status all_status_ ABSL_GUARDED_BY(mutex_);

  // Of the sweeper's thread.
  absl::Time rest_until_ = absl::InfinitePast();
  absl::Time merge_again_at_ = absl::InfinitePast();
  std::optional<std::vector<std::pair<Table, std::string>>> old_files_;  // nullopt: not looked for yet
  std::thread thread_;
};

}  // namespace gyre
