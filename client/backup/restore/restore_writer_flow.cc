// Decides when a key may start, and when one that has failed is tried again.
#include <utility>

#include "client/backup/restore/restore_writer.h"

namespace gyre::backup {
namespace {

// Overload also shows as timeouts and as replicas that do not answer. So does a node that is down, which the
// operator should hear of soon. So these get only a few retries.
constexpr int kRetriesOfFailure = 2;

bool MayComeFromOverload(const absl::Status& status) {
  return absl::IsUnavailable(status) || absl::IsDeadlineExceeded(status) || absl::IsUnknown(status) ||
         absl::IsAborted(status);
}

absl::Status NamingKey(const RestoreWriter::Key& key, const absl::Status& status) {
  return {status.code(), "key \"" + key.key.substr(0, 100) + "\" of keyspace " + key.keyspace + ": " +
                             std::string(status.message())};
}

// A large key counts as several, so that some 16 MiB are under way: more would only wait, and be refused.
// So does a key that must be read first, because too many reads would time out on a slow disk.
int WeightOf(const RestoreWriter::Key& key) {
  constexpr size_t kBytesOfOne = 4 << 10;
  constexpr size_t kWeightOfRead = 4;
  size_t bytes = 0;
  for (const RestoreWriter::Version& version : key.versions) bytes += version.bytes.size();
  return static_cast<int>(std::max(1 + bytes / kBytesOfOne, key.absent ? 0 : kWeightOfRead));
}

}  // namespace

bool RestoreWriter::Write(Key key) {
  if (!AwaitTurn(/*until_idle=*/false)) return false;
  if (const std::optional<size_t> range = RangeForPage(key)) {
    AddToPage(std::move(key), *range);
  } else {
    ClosePage();  // a node refuses a page that has another row among its keys
    WriteSingly(std::move(key));
  }
  return true;
}

void RestoreWriter::WriteSingly(Key key, bool may_be_stored) {
  if (!AwaitTurn(/*until_idle=*/false)) return;
  const auto job = std::make_shared<Job>(Job{.key = std::move(key), .may_be_stored = may_be_stored});
  {
    const absl::MutexLock lock(&mutex_);
    in_flight_ += WeightOf(job->key);
  }
  if (const std::optional<std::string>& absent = job->key.absent) {
    Read(job, {.context = *absent});
  } else {
    Get(job);
  }
}

// Returns when no key is parked and the window has room, or with `until_idle` is empty. False after a
// failure; then nothing is in flight.
bool RestoreWriter::AwaitTurn(bool until_idle) {
  const auto may_go_on = [&]() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_) {
    const bool needs_idle = !failure_.ok() || !refusal_.ok() || (until_idle && parked_.empty());
    return in_flight_ < (needs_idle ? 1 : throttle_.window());
  };
  for (;;) {
    absl::ReleasableMutexLock lock(&mutex_);
    mutex_.Await(absl::Condition(&may_go_on));
    if (!failure_.ok() || parked_.empty()) return failure_.ok();
    if (const absl::Status why = std::exchange(refusal_, {}); why.ok()) {
      // The last one goes first, so that a key which keeps failing soon ends the restore.
      const std::shared_ptr<Job> job = std::move(parked_.back());
      parked_.pop_back();
      in_flight_ += WeightOf(job->key);
      lock.Release();
      Retry(job);
    } else if (const std::optional<absl::Duration> pause = throttle_.Refused()) {
      lock.Release();
      wait_.pause(*pause, why);
    } else {
      failure_ = {why.code(), "the cluster took nothing for " + absl::FormatDuration(wait_.limit) +
                                  " (--wait): " + std::string(why.message())};
    }
  }
}

void RestoreWriter::Failed(const std::shared_ptr<Job>& job, const absl::Status& status) {
  const absl::MutexLock lock(&mutex_);
  in_flight_ -= WeightOf(job->key);
  if (absl::IsResourceExhausted(status) ||
      (MayComeFromOverload(status) && ++job->failures <= kRetriesOfFailure)) {
    if (refusal_.ok()) refusal_ = NamingKey(job->key, status);
    parked_.push_back(job);
  } else {
    failure_.Update(NamingKey(job->key, status));
  }
}

void RestoreWriter::Done(const Job& job, bool written) {
  const absl::MutexLock lock(&mutex_);
  in_flight_ -= WeightOf(job.key);
  throttle_.Succeeded();
  KeyCounts& counts = counts_[job.key.keyspace];
  ++(written ? counts.written : counts.kept);
  if (job.differs) ++counts.differing;
  if (!written && !job.key.done && (job.differs || !job.key.begun)) ++newly_kept_;
}

absl::Status RestoreWriter::Drain() {
  ClosePage();
  EndPages(0);
  AwaitTurn(/*until_idle=*/true);
  const absl::MutexLock lock(&mutex_);
  return failure_;
}

CountsByKeyspace RestoreWriter::counts_by_keyspace() const {
  const absl::MutexLock lock(&mutex_);
  return counts_;
}

uint64_t RestoreWriter::newly_kept() const {
  const absl::MutexLock lock(&mutex_);
  return newly_kept_;
}

}  // namespace gyre::backup
