// An inbox: what other threads push, one thread drains. Bounded by what the pushers are allowed to have under
// way.
#pragma once

#include <absl/synchronization/mutex.h>
#include <absl/time/time.h>
#include <iterator>
#include <utility>
#include <vector>

#include "server/core/base/time.h"

namespace gyre {

template <typename T>
class Inbox {
 public:
  void Push(T item) {
    absl::MutexLock lock(&mutex_);
    items_.push_back(std::move(item));
  }

  // Wakes nobody: it is taken with the next item, or at the timeout.
  void PushQuietly(T item) {
    const absl::MutexLock lock(&mutex_);
    items_.push_back(std::move(item));
    ++quiet_;
  }

  void PushAll(std::vector<T> items) {
    absl::MutexLock lock(&mutex_);
    if (items_.empty()) {
      items_ = std::move(items);
    } else {
      std::move(items.begin(), items.end(), std::back_inserter(items_));
    }
  }

  // What waits now.
  size_t size() const {
    absl::MutexLock lock(&mutex_);
    return items_.size();
  }

  // After Close, Drain returns at once; what is pushed later is still kept for it.
  void Close() {
    absl::MutexLock lock(&mutex_);
    closed_ = true;
  }

  // Appends everything that waits to `out`; waits for something for up to `timeout`. False once the inbox is
  // closed.
  bool Drain(Duration timeout, std::vector<T>& out) {
    absl::MutexLock lock(&mutex_);
    const auto ready = [this]() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_) {
      return closed_ || items_.size() > quiet_;
    };
    if (!ready()) mutex_.AwaitWithTimeout(absl::Condition(&ready), absl::FromChrono(timeout));
    Take(out);
    return !closed_;
  }

 private:
  void Take(std::vector<T>& out) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_) {
    quiet_ = 0;
    if (out.empty()) {
      out.swap(items_);
    } else {
      std::move(items_.begin(), items_.end(), std::back_inserter(out));
      items_.clear();
    }
  }

  mutable absl::Mutex mutex_;
  std::vector<T> items_ ABSL_GUARDED_BY(mutex_);
  size_t quiet_ ABSL_GUARDED_BY(mutex_) = 0;  // of items_
  bool closed_ ABSL_GUARDED_BY(mutex_) = false;
};

}  // namespace gyre
