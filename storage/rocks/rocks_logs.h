// What becomes of write-ahead logs that are closed: for storage/rocks_*.cc only.
#pragma once

#include <absl/base/thread_annotations.h>
#include <absl/synchronization/mutex.h>
#include <atomic>
#include <cstdint>
#include <map>
#include <memory>
#include <rocksdb/db.h>
#include <rocksdb/file_system.h>
#include <string>
#include <thread>
#include <vector>

#include "storage/engine.h"

namespace gyre {

// Bounds their archive, at which RocksDB looks only every ten minutes, and where batches are synced takes
// them out of the page cache: only a start reads them, and they are up to half of all that is written. What
// fails here is of no consequence. Threads: any.
class ClosedLogs {
 public:
  static constexpr uint64_t kBytesBetweenLooks = 64 << 20;

  explicit ClosedLogs(uint64_t archive_bytes_max) : archive_bytes_max_(archive_bytes_max) {}
  // Waits until the logs that Prune has found are deleted.
  ~ClosedLogs();

  // After each batch, of so many bytes.
  void Written(rocksdb::DB& db, uint64_t bytes, Durability durability);

  // The number of the log that is being written; 0 when the directory cannot be listed.
  static uint64_t NumberInUse(rocksdb::DB& db);
  // Logs with a lower number are deleted once they are in the archive.
  void ForgetBefore(uint64_t number) { needed_from_ = number; }
  // Has the forgotten logs deleted on a background thread. A file system that discards blocks
  // takes milliseconds for each log, and all writes would wait for that. Only the logs beyond the archive's
  // limit are deleted before this returns. `db` may close meanwhile, but the Env that was given
  // in RocksOptions must outlive this object.
  void Prune(rocksdb::DB& db);

 private:
  using Logs = std::map<uint64_t, std::string>;  // paths, by the number of the log

  void Uncache(rocksdb::Env& env, const Logs& closed);
  void DeleteLoop();

  const uint64_t archive_bytes_max_;
  std::atomic<uint64_t> bytes_since_look_ = 0;
  std::atomic<uint64_t> needed_from_ = 0;
  std::atomic<uint64_t> last_uncached_ = 0;  // the number of a log
  absl::Mutex mutex_;
  std::shared_ptr<rocksdb::FileSystem> files_ ABSL_GUARDED_BY(mutex_);
  std::vector<std::string> to_delete_ ABSL_GUARDED_BY(mutex_);  // paths in files_, the newest log first
  bool stopping_ ABSL_GUARDED_BY(mutex_) = false;
  std::thread thread_{[this] { DeleteLoop(); }};
};

}  // namespace gyre
