// The commit thread: batches, and what must happen in one order with them.
#include "server/lane/commit_thread.h"

#include <absl/synchronization/notification.h>
#include <absl/time/clock.h>
#include <algorithm>
#include <filesystem>
#include <memory>
#include <utility>

#include "server/lane/answers.h"
#include "server/lane/machine_clock.h"
#include "server/lane/thread_name.h"
#include "server/lane/write_limits.h"
#include "storage/format/meta_codec.h"

namespace gyre {
namespace {

constexpr size_t kRecountRowsPerStep = 2000;
constexpr Duration kSaveEvery = std::chrono::minutes(5);
constexpr uint64_t kSaveAfterBytes = 128 << 20;  // of log that a start would replay
constexpr uint64_t kLogWorthReleasing = 256 << 10;
constexpr Duration kWatchEvery = Seconds(1);
constexpr uint64_t kWatchAfterBytes = 4 << 20;  // a fast disk would fill the reserve within that second
constexpr Duration kShortageLasts = Seconds(5);
constexpr Duration kQuietAfter = Seconds(5);
constexpr Duration kPressureEvery = Millis(50);
constexpr double kPressureToResume = 0.75;

}  // namespace

CommitThread::CommitThread(Store& store, Options options, LaneInbox& lane)
    : store_(store),
      options_(std::move(options)),
      lane_(lane),
      readers_(store, clock_, lane, options_.cores),
      save_at_(SteadyInstant() + kSaveEvery),
      watch_at_(SteadyInstant()),
      thread_([this] { Loop(); }) {}

void CommitThread::TellFullPartitions() {
  if (auto floors = store_.counts().TakeFullPartitions()) lane_.Push(FullPartitions{*std::move(floors)});
}

void CommitThread::ReadPage(PageRequest request) {
  if (request.use == PageRequest::Use::kExchange || request.use == PageRequest::Use::kCompare) {
    const absl::MutexLock lock(&health_mutex_);
    last_compared_ = request.page.after;
  }
  readers_.ReadPage(std::move(request));
}

std::string CommitThread::TakeLastCompared() {
  const absl::MutexLock lock(&health_mutex_);
  return std::exchange(last_compared_, {});
}

void CommitThread::ReadSums(SumRequest request) {
  jobs_.Push([this, request = std::move(request)]() mutable {
    BegunSums begun = BeginSums(store_, std::move(request));
    if (!begun.complete()) return readers_.FinishSums(std::move(begun));
    lane_.Push(std::move(begun.read));
  });
}

void CommitThread::Commit(Batch batch) {
  jobs_.Push([this, batch = std::make_shared<Batch>(std::move(batch))] { CommitNow(std::move(*batch)); });
}

void CommitThread::CommitNow(Batch batch) {
  std::vector<RowWrite> rows;
  rows.reserve(batch.rows.size());
  uint64_t bytes = 0;
  for (const RowCommit& row : batch.rows) bytes += row.row_key.size() + (row.after ? row.after->size() : 0);
  Pace(bytes);
  // Lent to the store: a copy of each would allocate, and count references in memory far away.
  for (RowCommit& row : batch.rows)
    rows.push_back({std::move(row.row_key), std::move(row.before), std::move(row.after)});
  const Instant begun = SteadyInstant();
  // Peers are told a reach once it is saved. If a power cut could take it back, this store would look rolled
  // back.
  const Durability durability = batch.voter ? Durability::kDisk : options_.durability;
  absl::Status status = store_.Commit(rows, FactsOf(batch), durability);
  if (options_.took) options_.took(SteadyInstant() - begun);
  batches_.fetch_add(1, std::memory_order_relaxed);
  rows_.fetch_add(rows.size(), std::memory_order_relaxed);
  if (!status.ok()) {
    failures_.fetch_add(1, std::memory_order_relaxed);
    recounting_ = true;
    failed_ = true;
    SetHealth(HealthOfFailure(status));
  }
  if (!rows.empty()) written_at_ = begun;
  bytes_since_watch_ += bytes;
  for (size_t i = 0; i < rows.size(); ++i) {
    batch.rows[i].row_key = std::move(rows[i].row_key);
    batch.rows[i].before = std::move(rows[i].before);
    batch.rows[i].after = std::move(rows[i].after);
  }
  for (const RowCommit& row : batch.rows) rows_since_step_ += row.after ? CostOfRow(*row.after) : 1;
  recounting_ = recounting_ || store_.counts().CountsPartitions();
  TellFullPartitions();
  const LaneInbox::BorrowedTurn turn = lane_.Borrow(rows.size(), bytes);
  lane_.Push(Committed{std::move(status), std::move(batch.rows), batch.actor, batch.cuts,
                       batch.moves.has_value(), std::move(batch.voter)});
}

// Every batch waits a little, so that none has to wait long. Meanwhile the next one grows, and callers, who
// have a limited number of calls in flight, slow down.
void CommitThread::Pace(uint64_t bytes) {
  if (const Instant now = SteadyInstant();
      now >= pressure_due_ || bytes_since_watch_ + bytes > kWatchAfterBytes) {
    pressure_ = store_.engine().WriteBacklog().pressure;
    pressure_due_ = now + kPressureEvery;
  }
  if (pressure_ > 0) absl::SleepFor(absl::FromChrono(PauseBefore(bytes, pressure_)));
}

// With the sums saved, the logs can go as soon as the compaction has flushed them.
bool CommitThread::StartCompaction() {
  store_.engine().StartCompaction();
  return Start([](Store& store) { store.SaveSums().IgnoreError(); });
}

bool CommitThread::Start(std::function<void(Store&)> job) {
  if (stopped_) return false;
  jobs_.Push([this, job = std::move(job)] {
    job(store_);
    recounting_ = true;  // it may have left something to count
  });
  return true;
}

absl::Status CommitThread::Run(std::function<void(Store&)> job) {
  const auto done = std::make_shared<absl::Notification>();
  const auto run = [&job, done](Store& store) {
    job(store);
    done->Notify();
  };
  if (!Start(run)) return absl::CancelledError("this node is shutting down");
  done->WaitForNotification();
  return absl::OkStatus();
}

void CommitThread::Stop() {
  if (stopped_.exchange(true)) return;
  jobs_.Close();
  thread_.join();
  readers_.Stop();
}

void CommitThread::Loop() {
  NameThisThread("commit");
  std::vector<Job> jobs;
  bool open = true;
  while (open) {
    const Duration wait = recounting_ ? Duration() : std::min(save_at_, watch_at_) - SteadyInstant();
    options_.pulse->Beat();
    open = jobs_.Drain(wait, jobs);
    for (Job& job : jobs) {
      job();
      options_.pulse->Beat();
    }
    jobs.clear();
    if (open) Background();
  }
  options_.pulse->Pause();
}

void CommitThread::Background() {
  const Instant now = SteadyInstant();
  // With its index entry, its log and a flush, a small row takes several times its size.
  const uint64_t watch_after = std::clamp(free_bytes_ / 32, kWatchAfterBytes / 16, kWatchAfterBytes);
  if (now >= watch_at_ || bytes_since_watch_ > watch_after) {
    WatchDisk();
    store_.counts().PassTime((options_.clock != nullptr ? *options_.clock : clock_).Read().wall_ms);
    std::vector<LargePartition> largest = store_.counts().LargestPartitions();
    const absl::MutexLock lock(&health_mutex_);
    largest_partitions_ = std::move(largest);
  }
  // Faster than rows come, or the count of a partition that is appended to would never reach its end.
  const size_t rows = std::max(kRecountRowsPerStep, 4 * std::exchange(rows_since_step_, 0));
  if (recounting_) recounting_ = store_.RecountSome(rows);
  TellFullPartitions();
  if (ShouldSaveSums(now)) {
    // A failure is no harm: the next start recounts.
    if (store_.SaveSums().ok()) recounting_ = true;
    save_at_ = now + kSaveEvery;
  }
}

// The log since the last save stays on disk, and a start after a crash replays it.
bool CommitThread::ShouldSaveSums(Instant now) const {
  const uint64_t most = size_bytes_ == 0 ? kSaveAfterBytes : std::min(kSaveAfterBytes, size_bytes_ / 32);
  const uint64_t bytes = store_.bytes_since_save();
  if (now >= save_at_) return true;
  return !failed_ && (bytes > most || (bytes > most / 16 && now > written_at_ + kQuietAfter));
}

Engine::Space CommitThread::MeasureSpace() {
  Engine::Space space;
  std::error_code error;
  if (const std::filesystem::space_info found = std::filesystem::space(options_.path, error); !error) {
    free_bytes_ = space.free_bytes = found.available;
    size_bytes_ = found.capacity;
  }
  space.budget = BudgetFor({options_.disk_reserve_bytes, size_bytes_, store_bytes()});
  const absl::MutexLock lock(&health_mutex_);
  budget_ = space.budget;
  return space;
}

// Refuses writes before the disk is really full, and takes them again when there is space.
void CommitThread::WatchDisk() {
  const Instant now = SteadyInstant();
  watch_at_ = now + kWatchEvery;
  bytes_since_watch_ = 0;
  const Engine::Space space = MeasureSpace();
  if (space.free_bytes < space.budget.warning) low_until_ = now + kShortageLasts;
  is_low_ = now < low_until_;
  store_.Tidy(space);
  // Otherwise a closed log could keep the node full until the next regular save.
  if (!failed_ && space.free_bytes < space.budget.puts && store_.ReleasableLogBytes() > kLogWorthReleasing)
    save_at_ = now;
  StoreHealth health = HealthBySpace(options_.path, space.free_bytes, space.budget);
  // Flushes and compactions take space for moments. Puts would else be refused and taken by turns.
  if (!health.status.ok()) shortage_ = {health.status, now + kShortageLasts};
  if (health.status.ok() && now < shortage_.until)
    health = {shortage_.status, StoreHealth::Takes::kRepairs, health.hints_yield};
  if (failed_ && space.free_bytes >= space.budget.restart) {
    if (absl::Status status = store_.Resume(); !status.ok()) return SetHealth(HealthOfFailure(status));
    failed_ = false;
    recounting_ = true;
  }
  if (IsOverloaded(now) && health.status.ok()) health = HealthOfOverload(options_.path);
  SetHealth(std::move(health));
}

// Slowing down has not helped for a while. It lasts until the backlog has clearly shrunk, or writes would be
// refused and taken by turns.
bool CommitThread::IsOverloaded(Instant now) {
  const bool was = overloaded_since_ && now >= *overloaded_since_ + kWatchEvery;
  if (store_.engine().WriteBacklog().pressure < (was ? kPressureToResume : 1)) {
    overloaded_since_.reset();
    return false;
  }
  if (!overloaded_since_) overloaded_since_ = now;
  return was;
}

void CommitThread::SetHealth(StoreHealth health) {
  const absl::MutexLock lock(&health_mutex_);  // so that the lane hears of changes in their order
  const bool was_ok = std::exchange(health_, health.status).ok();
  const bool hints_yielded = std::exchange(hints_yield_, health.hints_yield);
  if (was_ok && health.status.ok() && hints_yielded == health.hints_yield) return;
  if (options_.turned && was_ok != health.status.ok()) options_.turned(health.status);
  lane_.Push(std::move(health));
}

void CommitThread::Stalls(absl::Status why) { SetHealth({std::move(why)}); }

}  // namespace gyre
