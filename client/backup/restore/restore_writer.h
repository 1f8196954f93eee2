// Writes keys of a backup into a cluster, many at a time.
//
// New keys with one value go in pages (docs/design/put-pages.md). All other keys go as single puts, and so do
// those of a page that has failed.
//
// Threads: one thread at a time.
#pragma once

#include <absl/base/thread_annotations.h>
#include <absl/status/status.h>
#include <absl/synchronization/mutex.h>
#include <cstdint>
#include <deque>
#include <future>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "client/backup/restore/counts.h"
#include "client/backup/restore/throttle.h"
#include "client/sdk/transport/page_sender.h"
#include "gyre/client.h"

namespace gyre::backup {

class RestoreWriter {
 public:
  struct Version {
    std::string bytes;
    uint64_t expires_at_ms = 0;  // 0: never
    std::string write_id;        // 16 bytes, the same whenever this restore writes it
  };
  struct Key {
    std::string keyspace;
    std::string key;
    std::vector<Version> versions;  // at least one
    // An attempt that was interrupted may have written some of its versions already.
    bool begun = false;
    // That attempt has finished with it. It is written again only if it is gone.
    bool done = false;
    uint64_t linearizable_version = 0;       // which the new one has to exceed; 0: another kind of keyspace
    std::optional<std::string> absent = {};  // its context, where it is known not to be there: it is not read
    bool overwrite = false;                  // As Mode::kOverwrite, but it never counts as differing.
    // May change the values that a read has found, before they are compared with the first version.
    void (*interpret)(const Version& saved, std::vector<Value>& found) = nullptr;
  };

  // What becomes of a key that the cluster has.
  enum class Mode : uint8_t {
    kKeep,  // It stays, even if it is written during the restore. The nodes see to that.
    kOverwrite,
  };

  // Without a `sender` it makes no pages. With `dry_run` it only reads, and counts what it would write.
  RestoreWriter(Client client, Mode mode, std::unique_ptr<PageSender> sender = nullptr, BusyWait wait = {},
                bool dry_run = false)
      : client_(std::move(client)),
        mode_(mode),
        sender_(dry_run ? nullptr : std::move(sender)),
        wait_(std::move(wait)),
        dry_run_(dry_run) {}
  ~RestoreWriter() { Drain().IgnoreError(); }

  // Starts to write one. Waits while many are under way, or the cluster is busy. False once one has failed.
  // REQUIRES: within a keyspace, each key comes after the one before in the order of a scan.
  bool Write(Key key);
  // Waits until all are written. The first failure, which names its key.
  absl::Status Drain();
  // Of all so far. To be called after Drain.
  CountsByKeyspace counts_by_keyspace() const;
  KeyCounts counts() const { return TotalOf(counts_by_keyspace()); }
  // The kept keys, without those that an interrupted attempt has counted already or may have written.
  uint64_t newly_kept() const;

 private:
  static constexpr size_t kPagesMax = 16;          // under way
  static constexpr size_t kPageKeysMin = 32;       // fewer are cheaper as single puts
  static constexpr size_t kPageBytes = 256 << 10;  // a page ends with the key that reaches this
  // After a page has failed, so many keys go as single puts. The number doubles until a page succeeds.
  static constexpr uint64_t kPauseKeysMin = 4096;
  static constexpr uint64_t kPauseKeysMax = 1 << 20;
  // One key under way. It has one call in flight at a time, so it needs no lock.
  struct Job {
    Key key;
    bool may_be_stored = false;  // A put of this run may have had an effect.
    bool anew = false;           // Its write ids have been changed.
    bool replaced = false;       // Some put has left no value: another write has won.
    bool differs = false;
    int failures = 0;
    std::vector<size_t> puts = {};  // The positions of the versions that are still to be put.
    std::optional<std::string> context = {};
  };
  struct Page {
    std::vector<Key> keys;
    size_t range = 0;
    size_t bytes = 0;
    std::future<absl::Status> outcome;  // once it is sent
  };

  // restore_writer_pages.cc
  std::optional<size_t> RangeForPage(const Key& key);
  void AddToPage(Key key, size_t range);
  void ClosePage();
  void EndPages(size_t left_max);
  void EndPage(Page page);
  void PausePages();
  // restore_writer_flow.cc
  void WriteSingly(Key key, bool may_be_stored = false);
  bool AwaitTurn(bool until_idle);
  void Failed(const std::shared_ptr<Job>& job, const absl::Status& status);
  void Done(const Job& job, bool written);
  // restore_writer.cc
  Mode ModeOf(const Key& key) const { return key.overwrite ? Mode::kOverwrite : mode_; }
  void Retry(const std::shared_ptr<Job>& job);
  void Get(const std::shared_ptr<Job>& job);
  void BeginAnew(const std::shared_ptr<Job>& job);
  void Read(const std::shared_ptr<Job>& job, GetResult found);
  void Put(const std::shared_ptr<Job>& job);
  void AfterPut(const std::shared_ptr<Job>& job, const absl::StatusOr<PutResult>& put);

  Client client_;
  const Mode mode_;
  const std::unique_ptr<PageSender> sender_;
  const BusyWait wait_;
  const bool dry_run_;
  Page open_;
  std::deque<Page> sent_;  // the oldest first
  bool must_refresh_ = true;
  uint64_t pause_keys_left_ = 0;
  uint64_t next_pause_keys_ = kPauseKeysMin;
  mutable absl::Mutex mutex_;
  int in_flight_ ABSL_GUARDED_BY(mutex_) = 0;
  absl::Status failure_ ABSL_GUARDED_BY(mutex_);
  Throttle throttle_ ABSL_GUARDED_BY(mutex_){wait_.limit};
  std::vector<std::shared_ptr<Job>> parked_ ABSL_GUARDED_BY(mutex_);  // They wait for a retry.
  absl::Status refusal_ ABSL_GUARDED_BY(mutex_);  // Why a key was parked since the last pause, or OK.
  CountsByKeyspace counts_ ABSL_GUARDED_BY(mutex_);
  uint64_t newly_kept_ ABSL_GUARDED_BY(mutex_) = 0;
};

}  // namespace gyre::backup
