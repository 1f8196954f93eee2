// Garbage collection of blob files: for storage/rocks_*.cc only.
//
// RocksDB's own moves the oldest quarter of all blobs at every compaction, garbage or not: where all values
// are large that is a quarter of the store for each few flushes. And it does nothing while nobody writes. So
// blobs are moved only while a third of the rows' files is garbage, the oldest first.
#pragma once

#include <absl/base/thread_annotations.h>
#include <absl/synchronization/mutex.h>
#include <atomic>
#include <cstdint>
#include <rocksdb/db.h>
#include <rocksdb/listener.h>
#include <thread>

namespace gyre {

uint64_t BlobBytes(rocksdb::DB& db, rocksdb::ColumnFamilyHandle* family);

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
  void OnCompactionCompleted(rocksdb::DB*, const rocksdb::CompactionJobInfo& job) override;

 private:
  void Loop(rocksdb::DB& db, rocksdb::ColumnFamilyHandle* family);

  absl::Mutex mutex_;
  bool due_ ABSL_GUARDED_BY(mutex_) = true;
  std::atomic<uint64_t> erased_bytes_ = 0;
  std::atomic<bool> stopping_ = false;
  std::thread thread_;
};

}  // namespace gyre
