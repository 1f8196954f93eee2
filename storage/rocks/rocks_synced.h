// Notes beside RocksDB's MANIFEST how much of it is synced, so that a start can tell when its end is lost.
//
// The note is written after the bytes that it counts are durable. So a crash can leave it behind, but never
// ahead. It matters after a flush, and an opening is one. RocksDB itself notices the lost record of a
// compaction, because the files from before are gone.
#pragma once

#include <absl/synchronization/mutex.h>
#include <optional>
#include <rocksdb/db.h>
#include <rocksdb/listener.h>
#include <string>

#include "storage/rocks/rocks_place.h"

namespace gyre {

// Threads: any.
class SyncedNote final : public rocksdb::EventListener {
 public:
  // If the disk refuses, the earlier note stays, which is still true.
  void Write(rocksdb::DB& db);
  void OnFlushCompleted(rocksdb::DB* db, const rocksdb::FlushJobInfo&) override { Write(*db); }

 private:
  absl::Mutex mutex_;
  std::optional<StorePlace> place_ ABSL_GUARDED_BY(mutex_);
  std::string written_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace gyre
