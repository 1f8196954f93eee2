// The readers: threads that wait for the disk, so that the lane never does.
//
// A network disk takes a millisecond for a read, and does many at once. So many threads should read one row
// each. A file in the page cache takes microseconds, and waking a thread for each row would cost more than
// the read. So few threads should read many rows each. The readers count how often a read has to wait, and
// take about as many rows at a time as make one wait, up to 16.
//
// To put a block into the cache costs about as much as to read it again from the page cache. So of rows that
// are read together, only the first leaves its blocks there. Blocks that are often wanted still get in soon.
//
// Most nodes never need all these threads. So there is one at first, and the last free one
// starts another when it takes work. They stay until Stop.
//
// Threads: any.
#pragma once

#include <absl/base/thread_annotations.h>
#include <absl/synchronization/mutex.h>
#include <atomic>
#include <cstdint>
#include <deque>
#include <string>
#include <utility>
#include <vector>

#include "server/lane/growing_threads.h"
#include "server/lane/lane_inbox.h"
#include "server/lane/page_readers.h"
#include "server/lane/read_pace.h"
#include "server/lane/runtime.h"
#include "storage/store/store.h"

namespace gyre {

class Readers {
 public:
  static constexpr size_t kRowThreads = 32;
  // No row is begun while the lane has yet to take so many bytes of rows.
  static constexpr int64_t kUntakenBytesMax = 16 << 20;
  // A row that has waited so long for a thread is answered with UNAVAILABLE. That bounds the queue, and the
  // disk does not work for callers that have given up.
  static constexpr Duration kWaitMax = Seconds(1);

  // All three must outlive this. Answers go to `lane`.
  Readers(Store& store, Clock& clock, LaneInbox& lane, size_t cores = 2);
  ~Readers() { Stop(); }

  // As in Disk.
  bool ReadsWait() const { return reads_wait_.load(std::memory_order_relaxed); }
  void ReadRows(std::vector<std::string> row_keys);
  void RowsTaken(size_t bytes);
  // As in PageReaders.
  void ReadPage(PageRequest request) { pages_.ReadPage(std::move(request)); }
  void FinishSums(BegunSums begun) { pages_.FinishSums(std::move(begun)); }

  // Waits for the reads under way; the others are never answered. Idempotent.
  void Stop();

  // Rows that were refused because they had waited too long. A rising number.
  uint64_t refused() const { return refused_.load(std::memory_order_relaxed); }

 private:
  struct Wanted {
    std::string row_key;
    Instant since;
  };
  struct Tally {
    size_t bytes = 0;
    size_t file_reads = 0;
    size_t slow_reads = 0;  // of those
  };

  void RowLoop();
  size_t RowThreadsMax() const ABSL_SHARED_LOCKS_REQUIRED(mutex_);
  void PublishPace() ABSL_SHARED_LOCKS_REQUIRED(mutex_);
  bool HasRowsToRead() const ABSL_SHARED_LOCKS_REQUIRED(mutex_);
  void RefuseOverdue(Instant now) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  Tally ReadSome(std::deque<Wanted>& batch, std::vector<Input>& answers);

  Store& store_;
  Clock& clock_;
  LaneInbox& lane_;
  const size_t cores_;
  std::atomic<uint64_t> refused_ = 0;
  std::atomic<bool> reads_wait_ = true;  // ReadPace::DelaysCachedRows, for the lane

  absl::Mutex mutex_;
  std::deque<Wanted> rows_ ABSL_GUARDED_BY(mutex_);
  size_t reading_ ABSL_GUARDED_BY(mutex_) = 0;         // threads
  int64_t untaken_bytes_ ABSL_GUARDED_BY(mutex_) = 0;  // below 0 while the lane is quicker than the count
  ReadPace pace_ ABSL_GUARDED_BY(mutex_);
  bool stopping_ ABSL_GUARDED_BY(mutex_) = false;

  // It grows under the mutex, and only until it is told to stop.
  GrowingThreads row_threads_{[this] { RowLoop(); }};
  PageReaders pages_;
};

}  // namespace gyre
