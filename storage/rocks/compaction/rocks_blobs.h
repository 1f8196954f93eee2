// Garbage collection of blob files: for storage/rocks_*.cc only.
//
// RocksDB's own moves the oldest quarter of all blobs at every compaction, garbage or not: where all values
// are large that is a quarter of the store for each few flushes. And it does nothing while nobody writes. So
// blobs are moved only while a third of the rows' files is garbage, the oldest first.
//
// One step rewrites all SST files. If the disk has no room for that, the sweeper takes smaller ones.
#pragma once

#include <absl/base/thread_annotations.h>
#include <absl/synchronization/mutex.h>
#include <atomic>
#include <cstdint>
#include <rocksdb/db.h>
#include <rocksdb/listener.h>
#include <rocksdb/metadata.h>
#include <thread>

namespace gyre {

uint64_t BlobBytes(rocksdb::DB& db, rocksdb::ColumnFamilyHandle* family);

// The oldest blob files, which are the only ones that RocksDB can empty.
struct OldestBlobs {
  uint64_t last_file = 0;  // Its number, or 0 if there is none.
  uint64_t live_bytes = 0;
  double age_cutoff = 0;  // The value of blob_garbage_collection_age_cutoff that selects them.
};
// As many as have at most `live_bytes_max` together, but at least one. None has a number above `last_file`.
OldestBlobs OldestBlobsOf(const rocksdb::ColumnFamilyMetaData& files, uint64_t live_bytes_max,
                          uint64_t last_file = UINT64_MAX);
// The bytes of garbage that compactions have found in blob files.
uint64_t BlobGarbageOf(const rocksdb::ColumnFamilyMetaData& files);

// Threads: any.
class BlobSweeper final : public rocksdb::EventListener {
 public:
  ~BlobSweeper() override { Stop(); }

  // Both must live until Stop. Where blob files are switched off, all that are left go back into SST files.
  void Start(rocksdb::DB& db, rocksdb::ColumnFamilyHandle* family);
  void Stop();
  bool running() const { return thread_.joinable(); }  // not beside Start or Stop

  // So many bytes of values were erased. Their deletions are too small to bring about the compaction that
  // would find that.
  void Erased(uint64_t bytes);
  // A compaction may have found garbage.
  void Wake();
  // The bytes that a step may write. Until the first call, that is a quarter of the free disk.
  void SetRoom(uint64_t bytes);
  // Whether a step is due, and does not fit.
  bool lacks_room() const { return awaited_room_ > 0; }
  void OnCompactionCompleted(rocksdb::DB*, const rocksdb::CompactionJobInfo& job) override;

 private:
  void Loop(rocksdb::DB& db, rocksdb::ColumnFamilyHandle* family);

  absl::Mutex mutex_;
  bool due_ ABSL_GUARDED_BY(mutex_) = true;
  std::atomic<uint64_t> erased_bytes_ = 0;
  std::atomic<uint64_t> room_ = 0;
  std::atomic<uint64_t> awaited_room_ = 0;
  std::atomic<bool> stopping_ = false;
  std::thread thread_;
};

}  // namespace gyre
