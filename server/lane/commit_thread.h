// The commit thread: makes batches durable while the lane goes on, and does everything else that must happen
// in one order with them: recounts, saved sums, digests. It watches the disk, and slows writes down or has
// them refused. Reads it leaves to the readers.
//
// Threads: the methods of Disk from the thread that has the lane's turn, which may be this one; Run from any
// thread but this one.
#pragma once

#include <absl/base/thread_annotations.h>
#include <absl/functional/any_invocable.h>
#include <absl/status/status.h>
#include <absl/status/statusor.h>
#include <absl/synchronization/mutex.h>
#include <atomic>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <thread>
#include <vector>

#include "server/lane/inbox.h"
#include "server/lane/lane_inbox.h"
#include "server/lane/machine_clock.h"
#include "server/lane/pulse.h"
#include "server/lane/readers.h"
#include "server/lane/runtime.h"
#include "storage/store/store.h"

namespace gyre {

class CommitThread : public Disk {
 public:
  struct Options {
    Durability durability = Durability::kDisk;
    std::string path;                         // of the store: its file system's free space is watched
    uint64_t disk_reserve_bytes = 0;          // as DiskFacts::reserve_setting
    std::function<void(Duration)> took = {};  // is told how long each batch took
    // Is told when the disk begins to refuse writes, and with OK when it takes them again.
    std::function<void(const absl::Status&)> turned = {};
    std::shared_ptr<Pulse> pulse = std::make_shared<Pulse>();
    size_t cores = 2;        // that this process may use
    Clock* clock = nullptr;  // rows expire by it; null: by the machine's
  };
  // Answers go to `lane`, which must outlive this.
  CommitThread(Store& store, Options options, LaneInbox& lane);
  ~CommitThread() override { Stop(); }

  std::optional<absl::StatusOr<RecordBytes>> ReadCachedRow(const std::string& row_key) override {
    return store_.ReadCachedRow(row_key);
  }
  bool ReadsWait() const override { return readers_.ReadsWait(); }
  void ReadRows(std::vector<std::string> row_keys) override { readers_.ReadRows(std::move(row_keys)); }
  void RowsTaken(size_t bytes) override { readers_.RowsTaken(bytes); }
  void ReadPage(PageRequest request) override;
  void ReadSums(SumRequest request) override;
  void Commit(Batch batch) override;

  // Runs `job` between two batches, on this object's thread. After Stop: false, and the job is not run.
  bool Start(std::function<void(Store&)> job);
  // The same, and returns when it is done. CANCELLED after Stop.
  absl::Status Run(std::function<void(Store&)> job);
  // The row key behind which anti-entropy last read rows, because sums differed there. Empty: it has read
  // none since the last call. Any thread.
  std::string TakeLastCompared();

  // As in Engine; any thread. False after Stop.
  bool StartCompaction();
  absl::StatusOr<bool> CompactionEnded() { return store_.engine().CompactionEnded(); }
  uint64_t store_bytes() const { return store_.engine().EstimateSize().bytes; }

  // This object's thread waits for the disk, so it cannot say that itself. The lane refuses writes with `why`
  // until the thread runs again. Any thread.
  void Stalls(absl::Status why);

  // Ends after what was pushed before. Idempotent.
  void Stop();

  // All that is on disk at this moment. Any thread; must not outlive the store.
  absl::StatusOr<std::unique_ptr<EngineSnapshot>> Snapshot() { return store_.engine().Snapshot(); }
  // As Store::ReadRow, which may wait for the disk. Any thread.
  absl::StatusOr<RecordBytes> ReadRow(std::string_view row_key) { return store_.ReadRow(row_key); }

  // For metrics; any thread.
  uint64_t reads_refused() const { return readers_.refused(); }
  uint64_t batches() const { return batches_.load(std::memory_order_relaxed); }
  uint64_t rows() const { return rows_.load(std::memory_order_relaxed); }
  uint64_t collectible() const { return store_.collectible(); }
  std::map<uint32_t, RowTotals> totals() const { return store_.counts().totals(); }
  bool totals_are_exact() const { return store_.counts().totals_are_exact(); }
  bool never_held(uint32_t keyspace) const { return store_.counts().never_held(keyspace); }
  uint64_t failures() const { return failures_.load(std::memory_order_relaxed); }
  // Of the store's file system, a second ago.
  uint64_t free_bytes() const { return free_bytes_; }
  uint64_t size_bytes() const { return size_bytes_; }
  SpaceBudget budget() const {
    const absl::MutexLock lock(&health_mutex_);
    return budget_;
  }
  // Whether the free space has been below SpaceBudget::warning within the last seconds.
  bool is_low() const { return is_low_; }
  // Measures the free space now. Only for a job that runs on this object's thread.
  Engine::Space MeasureSpace();
  // As Store::LargestPartitions, a second ago.
  std::vector<LargePartition> largest_partitions() const {
    const absl::MutexLock lock(&health_mutex_);
    return largest_partitions_;
  }
  // Why the disk takes no puts; OK: it takes them.
  absl::Status health() const {
    const absl::MutexLock lock(&health_mutex_);
    return health_;
  }

 private:
  using Job = std::function<void()>;

  void Loop();
  void TellFullPartitions();
  void Background();
  void CommitNow(Batch batch);
  void Pace(uint64_t bytes);
  bool ShouldSaveSums(Instant now) const;
  void WatchDisk();
  bool IsOverloaded(Instant now);
  void SetHealth(StoreHealth health);

  Store& store_;
  const Options options_;
  LaneInbox& lane_;
  MachineClock clock_;
  Readers readers_;
  Inbox<Job> jobs_;
  std::atomic<bool> stopped_ = false;
  std::atomic<uint64_t> batches_ = 0;
  std::atomic<uint64_t> rows_ = 0;
  std::atomic<uint64_t> failures_ = 0;
  std::atomic<uint64_t> free_bytes_ = 0;
  std::atomic<uint64_t> size_bytes_ = 0;
  std::atomic<bool> is_low_ = false;
  mutable absl::Mutex health_mutex_;
  SpaceBudget budget_ ABSL_GUARDED_BY(health_mutex_);
  absl::Status health_ ABSL_GUARDED_BY(health_mutex_);  // as last told to the lane
  std::vector<LargePartition> largest_partitions_ ABSL_GUARDED_BY(health_mutex_);
  std::string last_compared_ ABSL_GUARDED_BY(health_mutex_);
  size_t rows_since_step_ = 0;  // of counting
  bool recounting_ = true;
  Instant save_at_;
  Instant watch_at_;
  Instant low_until_;
  Instant written_at_;  // when rows last were
  uint64_t bytes_since_watch_ = 0;
  bool hints_yield_ ABSL_GUARDED_BY(health_mutex_) = false;  // as last told to the lane
  bool failed_ = false;  // a batch has, and the engine has not resumed since
  double pressure_ = 0;  // as in Engine::Backlog
  Instant pressure_due_;
  std::optional<Instant> overloaded_since_;
  struct {
    absl::Status status;
    Instant until;
  } shortage_;  // the last time that less than the reserve was free
  std::thread thread_;
};

}  // namespace gyre
