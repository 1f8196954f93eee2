// The hold: after its snapshot a node stores nothing until the other nodes have taken theirs.
//
// Threads: the commit thread waits, and any other releases it.
#pragma once

#include <absl/synchronization/mutex.h>
#include <utility>

namespace gyre {

class BackupHold {
 public:
  // Until Release, or for a second: who takes the backup may have died.
  void Wait() {
    const absl::MutexLock lock(&mutex_);
    mutex_.AwaitWithTimeout(absl::Condition(&ended_), absl::Seconds(1));
    ended_ = true;
  }
  // Whether the hold has lasted until now.
  bool Release() {
    const absl::MutexLock lock(&mutex_);
    return !std::exchange(ended_, true);
  }

 private:
  absl::Mutex mutex_;
  bool ended_ ABSL_GUARDED_BY(mutex_) = false;
};

}  // namespace gyre
