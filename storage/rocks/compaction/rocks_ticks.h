// How the thread that writes paces the sweeper's thread. A tick is one call of Engine::Tidy.
#pragma once

#include <absl/base/thread_annotations.h>
#include <absl/synchronization/mutex.h>
#include <algorithm>

#include "storage/engine.h"

namespace gyre {

// Threads: the Await functions from the sweeper's thread, the others from any.
class SweepTicks {
 public:
  void Tick(const Engine::Space& space) {
    const absl::MutexLock lock(&mutex_);
    space_ = space;
    ticked_ = true;
  }
  // To be called at each tick while no flush runs. Returns whether AwaitFlush wants one started.
  bool TakeFlushStep() {
    const absl::MutexLock lock(&mutex_);
    flush_steps_ = std::max(flush_steps_ - 1, 0);
    return flush_steps_ > 0;
  }
  void Stop() {
    const absl::MutexLock lock(&mutex_);
    stopping_ = true;
  }

  // Both return false after Stop.
  bool AwaitTick() {
    const absl::MutexLock lock(&mutex_);
    const auto woken = [this]() ABSL_SHARED_LOCKS_REQUIRED(mutex_) { return ticked_ || stopping_; };
    mutex_.Await(absl::Condition(&woken));
    ticked_ = false;
    return !stopping_;
  }
  // Takes two flushes, because RocksDB may lose the first request, and a third step that sees them ended.
  bool AwaitFlush() {
    const absl::MutexLock lock(&mutex_);
    flush_steps_ = 3;
    const auto over = [this]() ABSL_SHARED_LOCKS_REQUIRED(mutex_) { return flush_steps_ == 0 || stopping_; };
    mutex_.Await(absl::Condition(&over));
    return !stopping_;
  }

  // As of the last tick.
  Engine::Space space() const {
    const absl::MutexLock lock(&mutex_);
    return space_;
  }
  bool stopping() const {
    const absl::MutexLock lock(&mutex_);
    return stopping_;
  }

 private:
  mutable absl::Mutex mutex_;
  Engine::Space space_ ABSL_GUARDED_BY(mutex_);
  bool ticked_ ABSL_GUARDED_BY(mutex_) = false;
  int flush_steps_ ABSL_GUARDED_BY(mutex_) = 0;
  bool stopping_ ABSL_GUARDED_BY(mutex_) = false;
};

}  // namespace gyre
