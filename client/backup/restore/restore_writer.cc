// Writes keys of a backup: what the cluster has of each decides.
#include "client/backup/restore/restore_writer.h"

#include <algorithm>
#include <numeric>
#include <optional>
#include <random>
#include <utility>

#include "client/sdk/calls/internal_write.h"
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

}  // namespace

// The application may have written the key during the pause, so it is read again. But a put that may have had
// an effect keeps its context: that of a new read would supersede the siblings before it.
void RestoreWriter::Retry(const std::shared_ptr<Job>& job) {
  const bool repeats_put = job->may_be_stored && !job->puts.empty() && job->key.linearizable_version == 0;
  repeats_put ? Put(job) : Get(job);
}

void RestoreWriter::Get(const std::shared_ptr<Job>& job) {
  job->puts.clear();
  const GetOptions options{.keyspace = job->key.keyspace, .r = Replicas::Quorum()};
  client_.AsyncGet(job->key.key, options, [this, job](absl::StatusOr<GetResult> found) {
    if (found.ok()) return Read(job, *std::move(found));
    // A read has no effect, whatever became of it.
    const absl::Status& status = found.status();
    Failed(job, absl::IsResourceExhausted(status) ? status : absl::UnavailableError(status.message()));
  });
}

// An interrupted restore wrote the key, and then somebody deleted it, or dropped its keyspace. The replicas
// still remember the write ids, so no retry would write it again. It gets other ids.
void RestoreWriter::BeginAnew(const std::shared_ptr<Job>& job) {
  job->anew = true;
  job->replaced = false;
  std::random_device random;
  for (Version& version : job->key.versions)
    std::ranges::generate(version.write_id, [&] { return static_cast<char>(random()); });
  Get(job);
}

// With the context of this read a version supersedes what was read and nothing else. The others of an
// interrupted attempt must stay, so that those which are lacking are put as a retry without a context, which
// supersedes nothing.
void RestoreWriter::Read(const std::shared_ptr<Job>& job, GetResult found) {
  const Key& key = job->key;
  if (key.interpret != nullptr) key.interpret(key.versions.front(), found.values);
  if (std::ranges::equal(found.values, key.versions, Same)) return Done(*job, job->may_be_stored);
  const bool overwrites = ModeOf(key) == Mode::kOverwrite && !key.done;
  const bool in_order = std::ranges::mismatch(found.values, key.versions, Same).in1 == found.values.end();
  if (key.begun && found.found() && (in_order || !overwrites))
    job->puts = Lacking(found.values, key.versions).value_or(std::vector<size_t>());
  job->context.reset();
  if (job->puts.empty()) {
    job->differs = found.found() && !key.overwrite;
    if (found.found() && !overwrites) return Done(*job, false);
    job->puts.resize(key.versions.size());
    std::iota(job->puts.begin(), job->puts.end(), 0);
    job->context = std::move(found.context);
  }
  dry_run_ ? Done(*job, true) : Put(job);
}

// Siblings get their order from their arrival, and a map takes the last one for a field's value. So each put
// waits for the one before.
void RestoreWriter::Put(const std::shared_ptr<Job>& job) {
  const Version& what = job->key.versions[job->puts.front()];
  PutOptions options{.keyspace = job->key.keyspace,
                     .context = job->context,
                     .expires_at_ms = what.expires_at_ms,
                     .write_id = what.write_id,
                     .may_have_been_sent = job->key.begun || (job->may_be_stored && job->failures > 0)};
  if (job->key.linearizable_version != 0) {  // the read has told what an interrupted attempt did
    options.write_id.clear();
    options.may_have_been_sent = false;
  } else if (ModeOf(job->key) == Mode::kKeep) {
    options.context = kRestoreContext;
  } else if (job->puts.front() > 0) {
    // A coordinator whose clock is behind may lack the sibling before. For a retry it reads a quorum first.
    options.may_have_been_sent = true;
  }
  const InternalWrite internal = {.beyond_partition_limit = true,
                                  .version_above = job->key.linearizable_version};
  internal.Start(client_, job->key.key, what.bytes, options,
                 [this, job](const absl::StatusOr<PutResult>& put) { AfterPut(job, put); });
}

void RestoreWriter::AfterPut(const std::shared_ptr<Job>& job, const absl::StatusOr<PutResult>& put) {
  const Key& key = job->key;
  if (VersionFound(put.status())) {
    // A deleted item's stub may just have expired, or been shortened. That is no write of the application.
    if (key.interpret != nullptr && !job->differs && !std::exchange(job->anew, true)) return Get(job);
    job->differs = true;
    return Done(*job, false);  // It was written meanwhile, and that stays.
  }
  job->may_be_stored |= put.ok() || OutcomeUnknown(put.status());
  job->replaced |= put.ok() && !put->expires_at_ms;
  if ((absl::IsUnknown(put.status()) || job->replaced) && key.begun && !job->anew) return BeginAnew(job);
  if (!put.ok()) return Failed(job, put.status());
  job->puts.erase(job->puts.begin());
  if (!job->puts.empty()) return Put(job);
  const bool has_lost = ModeOf(key) == Mode::kKeep && key.linearizable_version == 0 && job->replaced;
  job->differs |= has_lost;
  Done(*job, !has_lost);
}

}  // namespace gyre::backup
