// Writes keys of a backup: what the cluster has of each decides.
#include "client/backup/restore/restore_writer.h"

#include <algorithm>
#include <atomic>
#include <optional>
#include <random>
#include <utility>

#include "storage/format/context_codec.h"

namespace gyre::backup {
namespace {

bool Same(const Value& value, const RestoreWriter::Version& version) {
  return value.bytes == version.bytes && value.expires_at_ms == version.expires_at_ms;
}

// The places of the versions that `found` lacks, or nullopt when it holds something else as well. Equal
// versions are counted.
std::optional<std::vector<size_t>> Lacking(const std::vector<Value>& found,
                                           const std::vector<RestoreWriter::Version>& versions) {
  std::vector<bool> there(versions.size(), false);
  for (const Value& value : found) {
    size_t i = 0;
    while (i < versions.size() && (there[i] || !Same(value, versions[i]))) ++i;
    if (i == versions.size()) return std::nullopt;
    there[i] = true;
  }
  std::vector<size_t> lacking;
  for (size_t i = 0; i < versions.size(); ++i) {
    if (!there[i]) lacking.push_back(i);
  }
  return lacking;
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

// One key under way.
struct RestoreWriter::Job {
  Key key;
  bool anew = false;                   // its write ids have been changed
  std::atomic<bool> replaced = false;  // Some put has left no value: another write has won.
  std::atomic<size_t> puts_left = 0;
  absl::Mutex mutex;
  absl::Status failure ABSL_GUARDED_BY(mutex);
};

bool RestoreWriter::Write(Key key) {
  if (const absl::MutexLock lock(&mutex_); !failure_.ok()) return false;
  if (const std::optional<size_t> range = RangeForPage(key)) {
    AddToPage(std::move(key), *range);
  } else {
    ClosePage();  // a node refuses a page that has another row among its keys
    WriteSingly(std::move(key));
  }
  return true;
}

void RestoreWriter::WriteSingly(Key key) {
  {
    absl::MutexLock lock(&mutex_);
    mutex_.Await(absl::Condition(
        +[](RestoreWriter* self)
             ABSL_EXCLUSIVE_LOCKS_REQUIRED(self->mutex_) { return self->in_flight_ < kInFlightMax; },
        this));
    if (!failure_.ok()) return;
    in_flight_ += WeightOf(key);
  }
  auto job = std::make_shared<Job>();
  job->key = std::move(key);
  if (const std::optional<std::string>& absent = job->key.absent) {
    Read(job, {.context = *absent});
  } else {
    Get(job);
  }
}

void RestoreWriter::Get(const std::shared_ptr<Job>& job) {
  const GetOptions options{.keyspace = job->key.keyspace, .r = Replicas::Quorum()};
  client_.AsyncGet(job->key.key, options, [this, job](absl::StatusOr<GetResult> found) {
    // A read has no effect, whatever became of it.
    if (!found.ok()) return Done(*job, absl::UnavailableError(found.status().message()), false);
    Read(job, *found);
  });
}

// An interrupted restore wrote the key, and then somebody deleted it, or dropped its keyspace. The replicas
// still remember the write ids, so no retry would write it again. It gets other ids.
void RestoreWriter::BeginAnew(const Job& failed) {
  auto job = std::make_shared<Job>();
  job->key = failed.key;
  job->anew = true;
  std::random_device random;
  for (Version& version : job->key.versions)
    std::ranges::generate(version.write_id, [&] { return static_cast<char>(random()); });
  Get(job);
}

// With the context of this read a version supersedes what was read and nothing else. The others of an
// interrupted attempt must stay, so that those which are lacking are put as a retry without a context, which
// supersedes nothing.
void RestoreWriter::Read(const std::shared_ptr<Job>& job, const GetResult& found) {
  const std::vector<Version>& versions = job->key.versions;
  const std::optional<std::vector<size_t>> lacking = Lacking(found.values, versions);
  const bool same = lacking && lacking->empty();
  const bool complete = job->key.begun && lacking && found.found();
  if (same) return Done(*job, absl::OkStatus(), job->key.begun);
  if (found.found() && !complete && (mode_ != Mode::kOverwrite || job->key.done))
    return Done(*job, absl::OkStatus(), false);
  std::vector<size_t> all(versions.size());
  for (size_t i = 0; i < all.size(); ++i) all[i] = i;
  const std::vector<size_t>& puts = complete ? *lacking : all;
  job->puts_left = puts.size();
  for (const size_t version : puts) {
    Put(job, version, complete ? std::nullopt : std::optional(found.context), job->key.begun);
  }
}

void RestoreWriter::Put(const std::shared_ptr<Job>& job, size_t version,
                        const std::optional<std::string>& context, bool may_have_been_sent) {
  const Version& what = job->key.versions[version];
  PutOptions options{.keyspace = job->key.keyspace,
                     .context = context,
                     .expires_at_ms = what.expires_at_ms,
                     .write_id = what.write_id,
                     .may_have_been_sent = may_have_been_sent,
                     .beyond_partition_limit = true};
  if (job->key.linearizable_version != 0) {  // the read has told what an interrupted attempt did
    options.write_id.clear();
    options.may_have_been_sent = false;
    options.version_above = job->key.linearizable_version;
  } else if (mode_ == Mode::kKeep) {
    options.context = kRestoreContext;
  }
  client_.AsyncPut(job->key.key, what.bytes, options, [this, job](const absl::StatusOr<PutResult>& put) {
    if (VersionFound(put.status()))
      return Done(*job, absl::OkStatus(), false);  // written meanwhile: that stays
    absl::Status failure;
    {
      absl::MutexLock lock(&job->mutex);
      if (!put.ok()) job->failure.Update(put.status());
      failure = job->failure;
    }
    if (put.ok() && !put->expires_at_ms) job->replaced = true;
    if (--job->puts_left != 0) return;
    if ((absl::IsUnknown(failure) || job->replaced) && job->key.begun && !job->anew) return BeginAnew(*job);
    Done(*job, failure, mode_ != Mode::kKeep || job->key.linearizable_version != 0 || !job->replaced);
  });
}

void RestoreWriter::Done(const Job& job, const absl::Status& status, bool written) {
  absl::MutexLock lock(&mutex_);
  in_flight_ -= WeightOf(job.key);
  if (!status.ok()) {
    if (!failure_.ok()) return;
    failure_ = absl::Status(status.code(), "key \"" + job.key.key.substr(0, 100) + "\" of keyspace " +
                                               job.key.keyspace + ": " + std::string(status.message()));
    return;
  }
  if (written || !job.key.done) ++(written ? counts_.written : counts_.kept);
}

absl::Status RestoreWriter::Drain() {
  ClosePage();
  EndPages(0);
  absl::MutexLock lock(&mutex_);
  mutex_.Await(absl::Condition(
      +[](RestoreWriter* self) ABSL_EXCLUSIVE_LOCKS_REQUIRED(self->mutex_) { return self->in_flight_ == 0; },
      this));
  return failure_;
}

RestoreWriter::Counts RestoreWriter::counts() const {
  absl::MutexLock lock(&mutex_);
  return counts_;
}

}  // namespace gyre::backup
