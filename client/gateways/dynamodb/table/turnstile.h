// Lets requests begin in the order of their arrival, as long as the memory that they may need is there.
//
// Each connection has one request at a time, so the limit on connections bounds how many wait. Threads: any.
#pragma once

#include <algorithm>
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

  // As Enter, for a request that has left in order to wait. It may hold locks, so it goes before those that
  // have not begun. Overrun does not apply to it.
  void Reenter(size_t bytes, std::function<void()> resume) {
    std::unique_lock lock(mutex_);
    waiting_.insert(FirstNewcomer(), {bytes, std::move(resume), kNever});
    Admit(lock);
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
    for (auto due = NextDue(); due != waiting_.end(); due = NextDue()) {
      const Waiting next = std::move(*due);
      waiting_.erase(due);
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

  static constexpr auto kNever = std::chrono::steady_clock::time_point::max();

  std::deque<Waiting>::iterator FirstNewcomer() {
    return std::ranges::find_if(waiting_, [](const Waiting& each) { return each.since != kNever; });
  }

  std::deque<Waiting>::iterator NextDue() {
    if (waiting_.empty() || Fits(waiting_.front().bytes)) return waiting_.begin();
    const auto oldest = FirstNewcomer();
    return oldest != waiting_.end() && oldest->since < overdue_before_ ? oldest : waiting_.end();
  }

  bool Fits(size_t bytes) const { return used_ == 0 || used_ + bytes <= bytes_; }

  const size_t bytes_;
  std::mutex mutex_;
  size_t used_ = 0;
  bool admitting_ = false;
  std::chrono::steady_clock::time_point overdue_before_;
  std::deque<Waiting> waiting_;
};

}  // namespace gyre::dynamodb
