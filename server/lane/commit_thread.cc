// The commit thread: batches, and what must happen in one order with them.
#include "server/lane/commit_thread.h"

#include <absl/synchronization/notification.h>
#include <algorithm>
#include <filesystem>
#include <memory>
#include <utility>

#include "server/lane/answers.h"
#include "server/lane/thread_name.h"
#include "storage/format/meta_codec.h"

namespace gyre {
namespace {

constexpr size_t kRecountRowsPerStep = 2000;
constexpr uint64_t kVerifyRowsPerStep = 1000;  // some milliseconds
constexpr absl::Duration kSaveEvery = absl::Minutes(5);
constexpr uint64_t kSaveAfterBytes = 128 << 20;  // of log that a start would replay
constexpr absl::Duration kWatchEvery = absl::Seconds(1);

}  // namespace

CommitThread::CommitThread(Store& store, Options options, std::function<void(Input)> to_lane)
    : store_(store),
      options_(std::move(options)),
      to_lane_(std::move(to_lane)),
      save_at_(absl::Now() + kSaveEvery),
      watch_at_(absl::Now()),
      thread_([this] { Loop(); }),
      pages_thread_([this] { ReadPages(); }) {}

std::vector<absl::StatusOr<RecordBytes>> CommitThread::ReadRows(std::span<const std::string> row_keys) {
  if (row_keys.empty()) return {};
  return store_.ReadRows(row_keys);
}

peer::FetchPageReply CommitThread::ReadPage(const peer::FetchPage& page) {
  return PageOf(store_.engine(), page);
}

bool CommitThread::ReadPageAside(const PageRequest& request) {
  pages_.Push(request);
  return true;
}

void CommitThread::ReadPages() {
  NameThisThread("pages");
  for (std::vector<PageRequest> requests; pages_.Drain(absl::InfiniteFuture(), requests); requests.clear()) {
    for (PageRequest& request : requests) {
      peer::FetchPageReply page = ReadPage(request.page);
      to_lane_(PageRead{std::move(request), std::move(page)});
    }
  }
}

void CommitThread::TellFullPartitions() {
  if (auto floors = store_.TakeFullPartitions()) to_lane_(FullPartitions{*std::move(floors)});
}

void CommitThread::ReadSums(SumRequest request) {
  jobs_.Push([this, request = std::move(request)] { to_lane_(SumsOf(store_, request)); });
}

void CommitThread::Commit(Batch batch) {
  jobs_.Push([this, batch = std::make_shared<Batch>(std::move(batch))] { CommitNow(std::move(*batch)); });
}

void CommitThread::CommitNow(Batch batch) {
  std::vector<RowWrite> rows;
  rows.reserve(batch.rows.size());
  // Lent to the store: a copy of each would allocate, and count references in memory far away.
  for (RowCommit& row : batch.rows)
    rows.push_back({std::move(row.row_key), std::move(row.before), std::move(row.after)});
  const absl::Time begun = absl::Now();
  absl::Status status = store_.Commit(rows, FactsOf(batch), options_.durability);
  if (options_.took) options_.took(absl::Now() - begun);
  batches_.fetch_add(1, std::memory_order_relaxed);
  rows_.fetch_add(rows.size(), std::memory_order_relaxed);
  if (!status.ok()) {
    failures_.fetch_add(1, std::memory_order_relaxed);
    recounting_ = true;
    SetHealth(status);
  }
  for (size_t i = 0; i < rows.size(); ++i) {
    batch.rows[i].row_key = std::move(rows[i].row_key);
    batch.rows[i].before = std::move(rows[i].before);
    batch.rows[i].after = std::move(rows[i].after);
  }
  for (const RowCommit& row : batch.rows) rows_since_step_ += row.after ? CostOfRow(*row.after) : 1;
  recounting_ = recounting_ || store_.CountsPartitions();
  TellFullPartitions();
  to_lane_(Committed{std::move(status), std::move(batch.rows), batch.actor, batch.cuts,
                     batch.moves.has_value(), std::move(batch.voter)});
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

struct CommitThread::Verifying {
  // The first answer counts.
  void Tell(absl::StatusOr<Store::Verification> answer) {
    if (done) std::exchange(done, nullptr)(std::move(answer));
  }

  Store::Verifying progress;
  std::function<void(absl::StatusOr<Store::Verification>)> done;
};

void CommitThread::Verify(std::function<void(absl::StatusOr<Store::Verification>)> done) {
  VerifyOn(std::make_shared<Verifying>(Verifying{.progress = {}, .done = std::move(done)}));
}

// Each step goes to the end of the queue.
void CommitThread::VerifyOn(std::shared_ptr<Verifying> verifying) {
  const auto step = [this, verifying](Store& store) {
    const Store::Verifying& progress = verifying->progress;
    const bool more = store.VerifySome(verifying->progress, kVerifyRowsPerStep);
    // At once: damage takes this node out of service, and with it whoever still waits for an answer.
    if (!progress.first_error.ok()) verifying->Tell(progress.first_error);
    if (more) return VerifyOn(verifying);
    verifying->Tell(progress.found);
  };
  if (!Start(step)) verifying->Tell(absl::UnavailableError("this node is shutting down"));
}

void CommitThread::Stop() {
  if (stopped_.exchange(true)) return;
  jobs_.Close();
  thread_.join();
  pages_.Close();
  pages_thread_.join();
}

void CommitThread::Loop() {
  NameThisThread("commit");
  std::vector<Job> jobs;
  bool open = true;
  while (open) {
    const absl::Time wake = recounting_ ? absl::Now() : std::min(save_at_, watch_at_);
    options_.pulse->Beat();
    open = jobs_.Drain(wake, jobs);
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
  const absl::Time now = absl::Now();
  if (now >= watch_at_) {
    WatchDisk();
    std::vector<LargePartition> largest = store_.LargestPartitions();
    const absl::MutexLock lock(&health_mutex_);
    largest_partitions_ = std::move(largest);
  }
  // Faster than rows come, or the count of a partition that is appended to would never reach its end.
  const size_t rows = std::max(kRecountRowsPerStep, 4 * std::exchange(rows_since_step_, 0));
  if (recounting_) recounting_ = store_.RecountSome(rows);
  TellFullPartitions();
  if (now >= save_at_ || store_.bytes_since_save() > kSaveAfterBytes) {
    // A failure is no harm: the next start recounts.
    if (store_.SaveSums().ok()) recounting_ = true;
    save_at_ = now + kSaveEvery;
  }
}

// Refuses writes before the disk is really full, and takes them again when there is space.
void CommitThread::WatchDisk() {
  watch_at_ = absl::Now() + kWatchEvery;
  std::error_code error;
  const std::filesystem::space_info space = std::filesystem::space(options_.path, error);
  if (!error) {
    free_bytes_ = space.available;
    size_bytes_ = space.capacity;
  }
  if (!error && space.available < options_.disk_reserve_bytes) {
    return SetHealth(absl::ResourceExhaustedError(
        "the disk of " + options_.path + " has only " + std::to_string(space.available >> 20) +
        " MiB free, less than the reserve (limits.disk_reserve_bytes); make space, writes then go on by "
        "themselves"));
  }
  if (health().ok()) return;
  if (absl::Status status = store_.Resume(); !status.ok()) return SetHealth(std::move(status));
  recounting_ = true;
  SetHealth(absl::OkStatus());
}

void CommitThread::SetHealth(absl::Status status) {
  const absl::Status before = health();
  if (before.ok() && status.ok()) return;
  {
    const absl::MutexLock lock(&health_mutex_);
    health_ = status;
  }
  if (options_.turned && before.ok() != status.ok()) options_.turned(status);
  to_lane_(StoreHealth{std::move(status)});
}

}  // namespace gyre
