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

#include "client/transport/page_sender.h"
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
    // It has written it whole: it is written again where it is gone, and not counted where it is there.
    bool done = false;
    uint64_t linearizable_version = 0;       // which the new one has to exceed; 0: another kind of keyspace
    std::optional<std::string> absent = {};  // its context, where it is known not to be there: it is not read
  };
  struct Counts {
    uint64_t written = 0;
    uint64_t kept = 0;
  };

  // What becomes of a key that the cluster has.
  enum class Mode : uint8_t {
    kKeep,        // It stays, even if it is written during the restore. The nodes see to that.
    kKeepIfSeen,  // For nodes of 0.4: it stays if the read before the put shows it.
    kOverwrite,
  };

  // Without a `sender` it makes no pages.
  RestoreWriter(Client client, Mode mode, std::unique_ptr<PageSender> sender = nullptr)
      : client_(std::move(client)), mode_(mode), sender_(std::move(sender)) {}
  ~RestoreWriter() { Drain().IgnoreError(); }

  // Starts to write one. Waits while many are under way. False once one has failed.
  // REQUIRES: within a keyspace, each key comes after the one before in the order of a scan.
  bool Write(Key key);
  // Waits until all are written. The first failure, which names its key.
  absl::Status Drain();
  // Of all so far. To be called after Drain.
  Counts counts() const;

 private:
  // The more puts are under way, the more of them share a message and a sync. Beyond this nothing is gained.
  static constexpr int kInFlightMax = 4096;
  static constexpr size_t kPagesMax = 16;          // under way
  static constexpr size_t kPageKeysMin = 32;       // fewer are cheaper as single puts
  static constexpr size_t kPageBytes = 256 << 10;  // a page ends with the key that reaches this
  // After a page has failed, so many keys go as single puts. The number doubles until a page succeeds.
  static constexpr uint64_t kPauseKeysMin = 4096;
  static constexpr uint64_t kPauseKeysMax = 1 << 20;
  struct Job;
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
  // restore_writer.cc
  void WriteSingly(Key key);
  void Get(const std::shared_ptr<Job>& job);
  void BeginAnew(const Job& failed);
  void Read(const std::shared_ptr<Job>& job, const GetResult& found);
  void Put(const std::shared_ptr<Job>& job, size_t version, const std::optional<std::string>& context,
           bool may_have_been_sent);
  void Done(const Job& job, const absl::Status& status, bool written);

  Client client_;
  const Mode mode_;
  const std::unique_ptr<PageSender> sender_;
  Page open_;
  std::deque<Page> sent_;  // the oldest first
  bool must_refresh_ = true;
  uint64_t pause_keys_left_ = 0;
  uint64_t next_pause_keys_ = kPauseKeysMin;
  mutable absl::Mutex mutex_;
  int in_flight_ ABSL_GUARDED_BY(mutex_) = 0;
  absl::Status failure_ ABSL_GUARDED_BY(mutex_);
  Counts counts_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace gyre::backup
