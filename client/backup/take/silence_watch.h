// Ends a wait for a node that answers pings, but sends nothing: its disk may hang.
#pragma once

#include <absl/synchronization/notification.h>
#include <atomic>
#include <functional>
#include <thread>

namespace gyre::backup {

class SilenceWatch {
 public:
  // Calls `cancel` on a thread of its own, once nothing was heard for one to two times `patience`.
  SilenceWatch(absl::Duration patience, std::function<void()> cancel)
      : thread_([this, patience, cancel = std::move(cancel)] {
          while (!ended_.WaitForNotificationWithTimeout(patience)) {
            if (!heard_.exchange(false)) return cancel();
          }
        }) {}
  ~SilenceWatch() {
    ended_.Notify();
    thread_.join();
  }

  void Heard() { heard_ = true; }

 private:
  absl::Notification ended_;
  std::atomic<bool> heard_ = false;
  std::thread thread_;
};

}  // namespace gyre::backup
