// Lets a test interleave commands on one repository.
#pragma once

#include <absl/synchronization/notification.h>
#include <future>

#include "tests/client/backup/memory_store.h"

namespace gyre::backup {

// A process that stands still after so many requests, until End.
class PausedProcess {
 public:
  PausedProcess(const MemoryStore& store, int requests, const std::function<absl::Status(ObjectStore&)>& work,
                bool counts_reads = false)
      : store_(store), left_(requests) {
    store_.before_reads = counts_reads;
    store_.before = [this] {
      if (left_-- != 0) return absl::OkStatus();
      still_.Notify();
      go_on_.WaitForNotification();
      return absl::OkStatus();
    };
    result_ = std::async(std::launch::async, [this, work] {
      absl::Status status = work(store_);
      if (!paused()) still_.Notify();
      return status;
    });
    still_.WaitForNotification();
  }
  bool paused() const { return left_ < 0; }
  absl::Status End() {
    go_on_.Notify();
    return result_.get();
  }

 private:
  MemoryStore store_;
  int left_;
  absl::Notification still_;
  absl::Notification go_on_;
  std::future<absl::Status> result_;
};

}  // namespace gyre::backup
