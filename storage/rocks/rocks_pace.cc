// The rates of flushes and compactions, and waiting for them.
#include "storage/rocks/rocks_pace.h"

#include <absl/time/time.h>
#include <algorithm>

#include "storage/rocks/rocks_pressure.h"

namespace gyre {
namespace {

constexpr uint64_t kPacedFlushBytesMin = 32 << 20;  // a smaller flush is over before clients queue up
constexpr uint64_t kPacedWritesMin = 64 << 10;      // bytes a second
constexpr double kBackgroundRateMin = 4 << 20;
// However little is written, compactions may go fast enough to work off their backlog in this time.
constexpr uint64_t kBacklogSeconds = 600;
// The work is to end before so many more have piled up. Writes are not slowed down until later.
constexpr int kMemtablesMeanwhile = 3;
constexpr int kFlushesMeanwhile = 3;
static_assert(kMemtablesPerFlush + kMemtablesMeanwhile < kMemtablesSlow);
static_assert(kFlushesPerCompaction + kFlushesMeanwhile < kLevel0Slows);

}  // namespace

BackgroundRates RatesFor(const WriteLoad& load) {
  if (load.flush_bytes < kPacedFlushBytesMin || load.bytes_per_second < kPacedWritesMin) return {};
  // The rate at which `work` ends when `meanwhile` more bytes have been written.
  const auto rate_for = [&](uint64_t work, uint64_t meanwhile) {
    const double share = static_cast<double>(work) / static_cast<double>(meanwhile);
    return static_cast<uint64_t>(
        std::max(kBackgroundRateMin, share * static_cast<double>(load.bytes_per_second)));
  };
  BackgroundRates rates;
  if (load.full_memtables < kMemtablesPerFlush + kMemtablesMeanwhile)
    rates.flushes = rate_for(kMemtablesPerFlush, kMemtablesMeanwhile);
  // A compaction that RocksDB does not count as pending has another reason than these writes.
  if (load.pending_bytes > 0 && load.level0_files < kFlushesPerCompaction + kFlushesMeanwhile)
    rates.compactions = std::max(rate_for(load.pending_bytes, kFlushesMeanwhile * load.flush_bytes),
                                 load.pending_bytes / kBacklogSeconds);
  return rates;
}

void BackgroundPace::Set(BackgroundRates rates) {
  const absl::MutexLock lock(&mutex_);
  rates_ = rates;
  rates_end_ = Clock::now() + kRatesLast;
}

BackgroundRates BackgroundPace::rates() const {
  const absl::MutexLock lock(&mutex_);
  return Clock::now() < rates_end_ ? rates_ : BackgroundRates();
}

// Flushes ask with IO_HIGH, and compactions with IO_LOW. When writes stall, RocksDB uses IO_USER for both.
// Each write books its time behind those before it, so that threads take turns.
void BackgroundPace::Request(int64_t bytes, rocksdb::Env::IOPriority priority) {
  if (priority != rocksdb::Env::IO_HIGH && priority != rocksdb::Env::IO_LOW) return;
  const bool flushes = priority == rocksdb::Env::IO_HIGH;
  const absl::MutexLock lock(&mutex_);
  const uint64_t& rate = flushes ? rates_.flushes : rates_.compactions;
  Clock::time_point& free_at = flushes ? flushes_free_at_ : compactions_free_at_;
  const Clock::time_point now = Clock::now();
  if (rate == 0 || now >= rates_end_) return;
  const Clock::time_point turn = std::clamp(free_at, now, rates_end_);
  free_at = turn + std::chrono::microseconds(bytes * 1'000'000 / static_cast<int64_t>(rate));
  const auto lifted = [&rate] { return rate == 0; };
  mutex_.AwaitWithTimeout(absl::Condition(&lifted), absl::FromChrono(turn - now));
}

}  // namespace gyre
