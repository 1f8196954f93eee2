// Time that passes by itself, and that a test can move on. Internal to the SDK.
#pragma once

#include <atomic>
#include <condition_variable>
#include <functional>
#include <map>
#include <memory>
#include <mutex>
#include <thread>

#include "gyre/connection.h"

namespace gyre {
inline namespace sdk_v1 {
namespace testing {

// Threads: any. Tasks run one at a time, and must not block.
class TestClock {
 public:
  TestClock();
  // REQUIRES: every owner of tasks was stopped.
  ~TestClock();
  TestClock(const TestClock&) = delete;
  TestClock& operator=(const TestClock&) = delete;

  // Real time, and all that was advanced.
  TimePoint Now() const { return std::chrono::steady_clock::now() + advanced(); }
  TimePoint::duration advanced() const { return state_->advanced.load(); }
  void Advance(TimePoint::duration time);

  // Who plans tasks, so that they can be ended together.
  struct Owner {
    bool stopped = false;  // guarded by the clock
  };
  // As Connection::RunAt.
  void RunAt(Owner& owner, TimePoint time, std::function<void(Wake)> task);
  // Runs its tasks with kStopped, and later ones at once. When it returns, none runs on another thread.
  void Stop(Owner& owner);

 private:
  struct Task {
    const Owner* owner = nullptr;
    std::function<void(Wake)> run;
  };
  // Shared with the thread, which outlives a clock that one of its tasks destroys.
  struct State {
    // Held while a task runs. Otherwise Advance could pass a renewal that the thread has only begun.
    std::recursive_mutex running;
    std::atomic<TimePoint::duration> advanced{};
    std::mutex mutex;  // guards what follows
    std::condition_variable changed;
    std::multimap<TimePoint, Task> tasks;
    bool ended = false;

    bool RunFirst(TimePoint::duration advanced_max);
    void RunInRealTime();
  };

  const std::shared_ptr<State> state_;
  std::thread thread_;
};

}  // namespace testing
}  // namespace sdk_v1
}  // namespace gyre
