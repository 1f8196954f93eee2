// Lets requests begin in the order of their arrival, as long as the memory that they may need is there.
//
// Each connection has one request at a time, so the limit on connections bounds how many wait. Threads: any.
#pragma once

#include <chrono>
#include <cstddef>
#include <deque>
#include <functional>
#include <mutex>
#include <utility>

namespace gyre::dynamodb {

class Turnstile {
 public:
  explicit Turnstile(size_t bytes) : bytes_(bytes) {}

  // Runs `begin` now or later. A request that needs more than there is begins when it is alone.
  void Enter(size_t bytes, std::function<void()> begin) {
    std::unique_lock lock(mutex_);
    if (!waiting_.empty() || !Fits(bytes))
      return waiting_.push_back({bytes, std::move(begin), std::chrono::steady_clock::now()});
    used_ += bytes;
    lock.unlock();
    begin();
  }

  // Once for each request that has begun. It may run the `begin` of others.
  void Leave(size_t bytes) {
    std::unique_lock lock(mutex_);
    used_ -= bytes;
    Admit(lock);
  }

  // Lets those begin that have waited since before `time`, although there is no room. They are to give up at
  // once.
  void Overrun(std::chrono::steady_clock::time_point time) {
    std::unique_lock lock(mutex_);
    overdue_before_ = time;
    Admit(lock);
  }

 private:
  void Admit(std::unique_lock<std::mutex>& lock) {
    // A request that is refused at once leaves within its `begin`. Thousands of those must not nest.
    if (std::exchange(admitting_, true)) return;
    while (!waiting_.empty() && (Fits(waiting_.front().bytes) || waiting_.front().since < overdue_before_)) {
      const Waiting next = std::move(waiting_.front());
      waiting_.pop_front();
      used_ += next.bytes;
      lock.unlock();
      next.begin();
      lock.lock();
    }
    admitting_ = false;
  }

  struct Waiting {
    size_t bytes;
    std::function<void()> begin;
    std::chrono::steady_clock::time_point since;
  };

  bool Fits(size_t bytes) const { return used_ == 0 || used_ + bytes <= bytes_; }

  const size_t bytes_;
  std::mutex mutex_;
  size_t used_ = 0;
  bool admitting_ = false;
  std::chrono::steady_clock::time_point overdue_before_;
  std::deque<Waiting> waiting_;
};

}  // namespace gyre::dynamodb
