// Writes that go on although tables cannot be merged.
#include "storage/rocks/rocks_merging.h"

#include <algorithm>
#include <filesystem>
#include <limits>
#include <rocksdb/metadata.h>
#include <utility>

#include "storage/rocks/rocks_open.h"
#include "storage/rocks/rocks_pressure.h"
#include "storage/time/steady_now.h"

namespace gyre {
namespace {

constexpr absl::Duration kPostponedAtStart = absl::Seconds(10);
constexpr absl::Duration kAgainAfter = absl::Minutes(1);

// The newest of `files` that are worth merging with each other; none while there are few. An older file is
// taken only if it is no larger than all newer ones together, so that each byte is rewritten seldom.
std::vector<rocksdb::SstFileMetaData> NewestToMerge(std::vector<rocksdb::SstFileMetaData> files,
                                                    uint64_t bytes_max) {
  constexpr size_t kFilesLeast = 4;
  if (files.size() < kLevel0Slows) return {};
  std::ranges::sort(files, std::greater(), &rocksdb::SstFileMetaData::largest_seqno);
  size_t count = 0;
  uint64_t bytes = 0;
  for (const rocksdb::SstFileMetaData& file : files) {
    if (bytes + file.size > bytes_max || (count >= kFilesLeast && file.size > bytes)) break;
    bytes += file.size;
    ++count;
  }
  files.resize(count < kFilesLeast ? 0 : count);
  return files;
}

}  // namespace

// Not so where a store that closes has ended its merge.
bool Merging::CanDoWithout(const rocksdb::Status& status) {
  return status.IsCorruption() || status.IsIOError();
}

void Merging::Start(rocksdb::DB& db, const std::vector<rocksdb::ColumnFamilyHandle*>& families,
                    bool postponed) {
  const absl::MutexLock lock(&mutex_);
  db_ = &db;
  for (rocksdb::ColumnFamilyHandle* const handle : families) {
    Family& family = families_[handle->GetName()];
    family.handle = handle;
    family.options = db.GetOptions(handle);
    if (postponed) {
      family.options.disable_auto_compactions = false;
      family.wanted = State::kStopped;
      family.lacks_room = true;
      family.again_at = SteadyNow() + kPostponedAtStart;
      Follow(family);  // for the thread that ends it
    }
    // What an earlier life has left unmerged.
    if (family.wanted == State::kGoesOn) family.wanted = StateToGoOn(family);
    if (family.wanted != family.state) Set(family, family.wanted);
    family.state = family.wanted;
  }
}

void Merging::Stop() {
  std::thread thread;
  {
    const absl::MutexLock lock(&mutex_);
    stopping_ = true;
    thread = std::move(thread_);
  }
  if (thread.joinable()) thread.join();
}

bool Merging::stopped() const {
  const absl::MutexLock lock(&mutex_);
  return std::ranges::any_of(families_, [](const auto& each) {
    return each.second.wanted == State::kStopped && !each.second.lacks_room;
  });
}

bool Merging::keeps_up(const rocksdb::ColumnFamilyHandle& family) const {
  const absl::MutexLock lock(&mutex_);
  const auto found = families_.find(family.GetName());
  return found != families_.end() && found->second.wanted == State::kGoesOn &&
         !found->second.options.disable_auto_compactions;
}

void Merging::Postpone(const rocksdb::ColumnFamilyHandle& handle, absl::Duration time) {
  const absl::MutexLock lock(&mutex_);
  Family& family = families_[handle.GetName()];
  const bool stopped = family.wanted == State::kStopped;
  if (family.options.disable_auto_compactions || (stopped && !family.lacks_room)) return;
  family.again_at = std::max(stopped ? family.again_at : absl::InfinitePast(), SteadyNow() + time);
  family.wanted = State::kStopped;
  family.lacks_room = true;
  Follow(family);
}

// On a thread of RocksDB, for which writes may be waiting: who changes options waits for writes.
void Merging::OnCompactionCompleted(rocksdb::DB*, const rocksdb::CompactionJobInfo& job) {
  const absl::MutexLock lock(&mutex_);
  Family& family = families_[job.cf_name];
  if (CanDoWithout(job.status)) {
    family.wanted = State::kStopped;
    family.lacks_room = LacksSpace(job.status);
    family.again_at = job.status.IsCorruption() ? absl::InfiniteFuture() : SteadyNow() + kAgainAfter;
  } else if (job.status.ok() && family.state == State::kCatchesUp && family.wanted == family.state) {
    family.wanted = StateToGoOn(family);
  }
  Follow(family);
}

void Merging::OnFlushCompleted(rocksdb::DB*, const rocksdb::FlushJobInfo& job) {
  const absl::MutexLock lock(&mutex_);
  Family& family = families_[job.cf_name];
  family.flushed = family.wanted == State::kStopped && family.again_at == absl::InfiniteFuture();
  Follow(family);
}

// Before RocksDB 9.11, a flush or compaction ends by applying the stall limits with which it began. If those
// stop all writes, no later flush would correct that.
void Merging::OnStallConditionsChanged(const rocksdb::WriteStallInfo& stall) {
  // Start lifts limits while it holds the lock, and so comes here.
  if (stall.condition.cur == rocksdb::WriteStallCondition::kNormal) return;
  const absl::MutexLock lock(&mutex_);
  Family& family = families_[stall.cf_name];
  if (family.state != State::kGoesOn) family.stalled = true;
  Follow(family);
}

void Merging::MergeLevel0(Family& family) {
  rocksdb::ColumnFamilyHandle* const handle = family.handle;
  const rocksdb::SequenceNumber damaged_up_to = family.damaged_up_to;
  mutex_.Unlock();
  rocksdb::ColumnFamilyMetaData all;
  db_->GetColumnFamilyMetaData(handle, &all);
  std::vector<rocksdb::SstFileMetaData> files = all.levels.front().files;
  std::erase_if(files, [&](const auto& file) { return file.smallest_seqno <= damaged_up_to; });
  std::error_code error;  // then the space is the largest number
  const Engine::Space space = {.free_bytes = std::filesystem::space(db_->GetName(), error).available};
  files = NewestToMerge(std::move(files), space.RoomAbove(keep_free_) / 2);
  std::vector<std::string> names;
  names.reserve(files.size());
  for (const rocksdb::SstFileMetaData& file : files) names.push_back(file.name);
  rocksdb::CompactionOptions options;
  options.compression = rocksdb::kLZ4Compression;
  const bool met_damage = !names.empty() && db_->CompactFiles(options, handle, names, 0).IsCorruption();
  mutex_.Lock();
  if (met_damage) family.damaged_up_to = files.front().largest_seqno;
}

void Merging::Follow(const Family& family) {
  if (family.handle == nullptr || !family.IsDue() || stopping_ || thread_.joinable()) return;
  thread_ = std::thread([this] { Loop(); });
}

void Merging::Loop() {
  const absl::MutexLock lock(&mutex_);
  while (!stopping_) {
    absl::Time next = absl::InfiniteFuture();
    for (auto& [name, family] : families_) {
      if (family.wanted == State::kStopped && family.again_at <= SteadyNow()) {
        family.wanted = StateToGoOn(family);
        family.again_at = absl::InfiniteFuture();
      }
      while (std::exchange(family.stalled, false) || family.wanted != family.state) {
        family.state = family.wanted;
        const Family as_it_is = family;
        mutex_.Unlock();
        Set(as_it_is, as_it_is.state);
        mutex_.Lock();
      }
      if (std::exchange(family.flushed, false)) MergeLevel0(family);
      next = std::min(next, family.again_at);
    }
    mutex_.AwaitWithTimeout(absl::Condition(this, &Merging::IsDue), next - SteadyNow());
  }
}

bool Merging::IsDue() const {
  return stopping_ || std::ranges::any_of(families_, [](const auto& each) { return each.second.IsDue(); });
}

Merging::State Merging::StateToGoOn(const Family& family) const {
  const bool slows = FilesAtLevel(*db_, family.handle, 0) >= kLevel0Slows;
  return slows ? State::kCatchesUp : State::kGoesOn;
}

void Merging::Set(const Family& family, State state) const {
  const bool bounded = state == State::kGoesOn;
  const auto files = [&](int limit) {
    return std::to_string(bounded ? limit : std::numeric_limits<int>::max());
  };
  const auto bytes = [&](uint64_t limit) { return std::to_string(bounded ? limit : 0); };
  const rocksdb::ColumnFamilyOptions& options = family.options;
  const bool disabled = state == State::kStopped || options.disable_auto_compactions;
  // When it fails it has been done all the same, and only the file that says so could not be written.
  db_->SetOptions(
         family.handle,
         {{"disable_auto_compactions", disabled ? "true" : "false"},
          {"level0_slowdown_writes_trigger", files(options.level0_slowdown_writes_trigger)},
          {"level0_stop_writes_trigger", files(options.level0_stop_writes_trigger)},
          {"soft_pending_compaction_bytes_limit", bytes(options.soft_pending_compaction_bytes_limit)},
          {"hard_pending_compaction_bytes_limit", bytes(options.hard_pending_compaction_bytes_limit)}})
      .PermitUncheckedError();
}

}  // namespace gyre
