// Calls that are under way at the same time, and whose ends are looked at in the order in which they began:
// so what counts and prints them stays on one thread.
#pragma once

#include <absl/synchronization/notification.h>
#include <cstddef>
#include <deque>
#include <functional>
#include <memory>
#include <utility>

namespace gyre::cli {

// Threads: all methods on one; whoever has a Call may say from any thread that it is done, once.
template <typename Work>
class InOrder {
 public:
  struct Call {
    explicit Call(Work begun) : work(std::move(begun)) {}
    Work work;  // belongs to who makes the call until it is done, then to `look`
    absl::Notification done;
  };

  // `look` is given each call that is done.
  InOrder(size_t most, std::function<void(Work&)> look) : most_(most), look_(std::move(look)) {}
  InOrder(const InOrder&) = delete;
  InOrder& operator=(const InOrder&) = delete;
  ~InOrder() { LookAtAll(); }

  // Waits while there are as many as may be.
  std::shared_ptr<Call> Add(Work work) {
    while (calls_.size() >= most_) LookAtFirst();
    calls_.push_back(std::make_shared<Call>(std::move(work)));
    return calls_.back();
  }
  // REQUIRES: not empty.
  void LookAtFirst() {
    const std::shared_ptr<Call> first = calls_.front();
    first->done.WaitForNotification();
    calls_.pop_front();
    look_(first->work);
  }
  void LookAtAll() {
    while (!calls_.empty()) LookAtFirst();
  }
  size_t size() const { return calls_.size(); }

 private:
  const size_t most_;
  const std::function<void(Work&)> look_;
  std::deque<std::shared_ptr<Call>> calls_;
};

}  // namespace gyre::cli
