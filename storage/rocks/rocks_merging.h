// Writes that go on although tables cannot be merged: for storage/rocks_*.cc only.
//
// RocksDB merges its tables in the background. Where that meets a place that cannot be read it refuses all
// writes; and when it is told not to, it tries the same again every second, until so many tables wait to be
// merged that writes stop all the same. But a merge that fails loses nothing: what it read stays as it was.
// So tables of that column family are left as they are, which costs reads some speed: for a minute, or until
// the store is opened anew when it was damage, which does not pass. They are also left while the disk has no
// room for the merge.
//
// Every read looks into each file of level 0, and damage may last for days. So meanwhile the newest files of
// level 0 are merged with each other, which needs no file below them.
#pragma once

#include <absl/base/thread_annotations.h>
#include <absl/synchronization/mutex.h>
#include <absl/time/time.h>
#include <atomic>
#include <map>
#include <rocksdb/db.h>
#include <rocksdb/listener.h>
#include <string>
#include <thread>
#include <vector>

namespace gyre {

// Threads: any.
class Merging final : public rocksdb::EventListener {
 public:
  // Whether `status`, of a merge, means that writes are to go on without it.
  static bool CanDoWithout(const rocksdb::Status& status);

  ~Merging() override { Stop(); }

  // `db` and `families` must live until Stop. REQUIRES: nobody writes yet.
  // `postponed`: `db` was opened with its merges off, only because room may be short. They begin in ten
  // seconds.
  void Start(rocksdb::DB& db, const std::vector<rocksdb::ColumnFamilyHandle*>& families, bool postponed);
  void Stop();

  // Whether some tables are left as they are just now, because they cannot be read or written.
  bool stopped() const;
  // Whether RocksDB merges the tables of this family as usual, and would hold writes up for that.
  bool keeps_up(const rocksdb::ColumnFamilyHandle& family) const;
  // Leaves them as they are for that long, because the disk has no room for a merge.
  void Postpone(const rocksdb::ColumnFamilyHandle& family, absl::Duration time);
  // The bytes of free disk that a merge within level 0 must leave.
  void KeepFree(uint64_t bytes) { keep_free_ = bytes; }

  void OnCompactionCompleted(rocksdb::DB*, const rocksdb::CompactionJobInfo& job) override;
  void OnFlushCompleted(rocksdb::DB*, const rocksdb::FlushJobInfo& job) override;
  void OnStallConditionsChanged(const rocksdb::WriteStallInfo& stall) override;

 private:
  enum class State : uint8_t {
    kGoesOn,
    kCatchesUp,  // so many tables wait that writes would be stopped for them: they are not
    kStopped,
  };
  struct Family {
    rocksdb::ColumnFamilyHandle* handle = nullptr;
    rocksdb::ColumnFamilyOptions options = {};  // with which it was opened
    State state = State::kGoesOn;
    State wanted = State::kGoesOn;
    absl::Time again_at = absl::InfiniteFuture();
    bool lacks_room = false;  // that is why it is stopped
    bool flushed = false;     // since level 0 was last looked at, while damage stops it
    bool stalled = false;     // although its limits were lifted, so they must be lifted again
    // Files of level 0 with entries up to this sequence number may be damaged.
    rocksdb::SequenceNumber damaged_up_to = 0;

    bool IsDue() const { return wanted != state || flushed || stalled; }
  };

  void Follow(const Family& family) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  void Loop();
  State StateToGoOn(const Family& family) const;
  void Set(const Family& family, State state) const;
  void MergeLevel0(Family& family) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  bool IsDue() const ABSL_SHARED_LOCKS_REQUIRED(mutex_);

  rocksdb::DB* db_ = nullptr;
  std::atomic<uint64_t> keep_free_ = 0;
  mutable absl::Mutex mutex_;
  std::map<std::string, Family> families_ ABSL_GUARDED_BY(mutex_);  // by name; never added to after Start
  bool stopping_ ABSL_GUARDED_BY(mutex_) = false;
  std::thread thread_ ABSL_GUARDED_BY(mutex_);  // runs from the first failure on
};

}  // namespace gyre
