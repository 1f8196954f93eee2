// Spreads flushes and compactions over the time that they have: for storage/rocks_*.cc only.
//
// Suppose that a node receives 4 MB of rows a second. Every half minute RocksDB flushes 128 MiB, as fast as
// the disk and the processors allow. Clients wait behind that burst, although the flush has many seconds
// before a write would need its memory. A lower priority does not help with the disk. So flushes and
// compactions write only as fast as they must to keep up with the rows that arrive.
//
// There is no limit while they are behind, or while hardly anything is written.
#pragma once

#include <absl/base/thread_annotations.h>
#include <absl/synchronization/mutex.h>
#include <chrono>
#include <cstdint>
#include <rocksdb/rate_limiter.h>

namespace gyre {

// How much is written to a store, and how much of that waits to be flushed or compacted.
struct WriteLoad {
  uint64_t bytes_per_second = 0;  // of keys and values, lately
  uint64_t flush_bytes = 0;       // of the memtables that one flush takes
  uint64_t full_memtables = 0;    // of the table that has most
  uint64_t level0_files = 0;      // the same
  uint64_t pending_bytes = 0;     // that compactions have yet to rewrite
};

// In bytes a second that are written to files. 0: no limit.
struct BackgroundRates {
  uint64_t flushes = 0;
  uint64_t compactions = 0;
  bool operator==(const BackgroundRates&) const = default;
};

BackgroundRates RatesFor(const WriteLoad& load);

// RocksDB asks this before a flush or a compaction writes. Its own limiter has only one rate for both.
// Threads: any.
class BackgroundPace final : public rocksdb::RateLimiter {
 public:
  // The caller of Set may be the writer, who may be waiting for a flush. So rates end by themselves.
  static constexpr std::chrono::seconds kRatesLast{2};

  // Until the next call, and for kRatesLast at most. Without a limit, whoever waits goes on at once.
  void Set(BackgroundRates rates);
  // As last set, unless they have ended.
  BackgroundRates rates() const;

  using rocksdb::RateLimiter::Request;
  void Request(int64_t bytes, rocksdb::Env::IOPriority priority) override;
  int64_t GetSingleBurstBytes() const override { return 1 << 20; }
  // RocksDB needs these only for statistics, and for the default of an option that Gyre sets itself.
  void SetBytesPerSecond(int64_t) override {}
  int64_t GetBytesPerSecond() const override { return 0; }
  int64_t GetTotalBytesThrough(rocksdb::Env::IOPriority) const override { return 0; }
  int64_t GetTotalRequests(rocksdb::Env::IOPriority) const override { return 0; }

 private:
  using Clock = std::chrono::steady_clock;

  mutable absl::Mutex mutex_;
  BackgroundRates rates_ ABSL_GUARDED_BY(mutex_);
  Clock::time_point rates_end_ ABSL_GUARDED_BY(mutex_);
  // When the next write of each kind may begin.
  Clock::time_point flushes_free_at_ ABSL_GUARDED_BY(mutex_);
  Clock::time_point compactions_free_at_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace gyre
