// How the readers share out rows and pages.
#include "server/lane/readers.h"

#include <algorithm>
#include <iterator>
#include <utility>

#include "server/lane/thread_name.h"
#include "server/lane/thread_sleeps.h"

namespace gyre {
namespace {

constexpr size_t kBatchBytesMax = 256 << 10;  // the rest of a batch of large rows goes back to the queue

}  // namespace

Readers::Readers(Store& store, Clock& clock, LaneInbox& lane, size_t cores)
    : store_(store),
      clock_(clock),
      lane_(lane),
      cores_(std::max<size_t>(2, cores)),
      pages_(store, clock, lane) {}

void Readers::ReadRows(std::vector<std::string> row_keys) {
  const Instant now = clock_.Read().steady;
  const absl::MutexLock lock(&mutex_);
  RefuseOverdue(now);
  for (std::string& row_key : row_keys) rows_.push_back({std::move(row_key), now});
  PublishPace();
}

void Readers::PublishPace() {
  reads_wait_.store(pace_.DelaysCachedRows(rows_.size(), kRowThreads - reading_), std::memory_order_relaxed);
}

void Readers::RowsTaken(size_t bytes) {
  const absl::MutexLock lock(&mutex_);
  untaken_bytes_ -= static_cast<int64_t>(bytes);
}

void Readers::Stop() {
  {
    const absl::MutexLock lock(&mutex_);
    stopping_ = true;
  }
  pages_.Stop();
  row_threads_.Join();
}

// Only when more is asked for: a queue that does not grow is worked off, also after a pause of the process.
void Readers::RefuseOverdue(Instant now) {
  for (; !rows_.empty() && now - rows_.front().since > kWaitMax; rows_.pop_front()) {
    refused_.fetch_add(1, std::memory_order_relaxed);
    lane_.Push(RowRead{
        std::move(rows_.front().row_key),
        absl::UnavailableError("more rows are asked for than the disk can read; send less, or add nodes")});
  }
}

// Threads that hardly wait would only take the processors from the lane, and from each other.
size_t Readers::RowThreadsMax() const {
  return pace_.reads_wait() ? kRowThreads : std::min(cores_, kRowThreads);
}

bool Readers::HasRowsToRead() const {
  return stopping_ || (!rows_.empty() && reading_ < RowThreadsMax() && untaken_bytes_ < kUntakenBytesMax);
}

void Readers::RowLoop() {
  NameThisThread("readers");
  std::deque<Wanted> batch;
  const absl::MutexLock lock(&mutex_);
  for (;;) {
    mutex_.Await(absl::Condition(this, &Readers::HasRowsToRead));
    if (stopping_) return;
    const auto end = rows_.begin() + static_cast<ptrdiff_t>(std::min(rows_.size(), pace_.batch_rows()));
    batch.assign(std::make_move_iterator(rows_.begin()), std::make_move_iterator(end));
    rows_.erase(rows_.begin(), end);
    row_threads_.KeepOneFree(++reading_, RowThreadsMax());
    mutex_.Unlock();

    std::vector<Input> answers;
    const int64_t sleeps_before = SleepsOfThisThread();
    const Tally read = ReadSome(batch, answers);
    // A thread also sleeps for a lock, and a read is also slow when its thread loses the processor.
    const size_t waits = std::min(static_cast<size_t>(SleepsOfThisThread() - sleeps_before), read.slow_reads);
    lane_.PushAll(std::move(answers));

    mutex_.Lock();
    --reading_;
    untaken_bytes_ += static_cast<int64_t>(read.bytes);
    pace_.Count(read.file_reads, waits);
    rows_.insert(rows_.begin(), std::make_move_iterator(batch.begin()), std::make_move_iterator(batch.end()));
    PublishPace();
  }
}

// Takes what it has read out of `batch`.
Readers::Tally Readers::ReadSome(std::deque<Wanted>& batch, std::vector<Input>& answers) {
  answers.reserve(batch.size());
  Tally tally;
  Instant now = clock_.Read().steady;
  for (; !batch.empty() && tally.bytes < kBatchBytesMax; batch.pop_front()) {
    const auto blocks = answers.empty() ? Engine::Blocks::kKeep : Engine::Blocks::kForget;
    Store::FetchedRow row = store_.FetchRow(batch.front().row_key, blocks);
    const Instant begun = std::exchange(now, clock_.Read().steady);
    tally.bytes += BytesRead(row.record);
    if (row.from_file) ++tally.file_reads;
    if (row.from_file && now - begun > ReadPace::kQuickRead) ++tally.slow_reads;
    answers.emplace_back(RowRead{std::move(batch.front().row_key), std::move(row.record), row.from_file});
  }
  return tally;
}

}  // namespace gyre
