// The thread that makes frames and replies of what a lane has decided, so that the lane goes on meanwhile.
#pragma once

#include <absl/synchronization/mutex.h>
#include <cstddef>
#include <deque>
#include <functional>
#include <thread>
#include <utility>

#include "server/lane/thread_name.h"

namespace gyre {

// For one caller at a time. Jobs run in the order in which they are given.
class Courier {
 public:
  static constexpr size_t kWorthAWakeUp = 400;  // messages
  static constexpr size_t kJobsMax = 8;         // then the caller waits

  ~Courier() { Stop(); }

  // A small job runs at once on the caller's thread, unless it would overtake.
  void Run(size_t messages, auto job) {
    {
      const absl::MutexLock lock(&mutex_);
      mutex_.Await(absl::Condition(this, &Courier::HasRoom));
      if (!jobs_.empty() || (messages >= kWorthAWakeUp && !stopping_)) return jobs_.push_back(std::move(job));
    }
    job();
  }

  bool HasJobs() const {
    const absl::MutexLock lock(&mutex_);
    return !jobs_.empty();
  }

  // Returns when all jobs are done.
  void Stop() {
    {
      const absl::MutexLock lock(&mutex_);
      stopping_ = true;
    }
    if (thread_.joinable()) thread_.join();
  }

 private:
  bool HasRoom() const ABSL_SHARED_LOCKS_REQUIRED(mutex_) { return jobs_.size() < kJobsMax; }
  bool IsDue() const ABSL_SHARED_LOCKS_REQUIRED(mutex_) { return !jobs_.empty() || stopping_; }

  void Loop() {
    NameThisThread("courier");
    const absl::MutexLock lock(&mutex_);
    while (true) {
      mutex_.Await(absl::Condition(this, &Courier::IsDue));
      if (jobs_.empty()) return;
      const std::function<void()> job = std::move(jobs_.front());
      mutex_.Unlock();
      job();
      mutex_.Lock();
      jobs_.pop_front();
    }
  }

  mutable absl::Mutex mutex_;
  std::deque<std::function<void()>> jobs_ ABSL_GUARDED_BY(mutex_);  // the first stays while it runs
  bool stopping_ ABSL_GUARDED_BY(mutex_) = false;
  std::thread thread_{[this] { Loop(); }};
};

}  // namespace gyre
