// Tasks in the order of their times, run by a thread or by whoever advances the clock.
#include "client/sdk/testing/test_clock.h"

#include <algorithm>
#include <utility>
#include <vector>

namespace gyre {
inline namespace sdk_v1 {
namespace testing {

TestClock::TestClock()
    : state_(std::make_shared<State>()), thread_([state = state_] { state->RunInRealTime(); }) {}

TestClock::~TestClock() {
  {
    const std::lock_guard lock(state_->mutex);
    state_->ended = true;
  }
  state_->changed.notify_one();
  // The last client may end within a task, whose thread holds `running`.
  thread_.detach();
}

// Runs the first task if it is due with the clock advanced by at most so much, and advances it that far.
bool TestClock::State::RunFirst(TimePoint::duration advanced_max) {
  const std::lock_guard turn(running);
  Task task;
  {
    const std::lock_guard lock(mutex);
    if (tasks.empty()) return false;
    const TimePoint::duration needed = tasks.begin()->first - std::chrono::steady_clock::now();
    if (needed > std::max(advanced_max, advanced.load())) return false;
    advanced = std::max(advanced.load(), needed);
    task = std::move(tasks.extract(tasks.begin()).mapped());
  }
  task.run(Wake::kTime);
  return true;
}

void TestClock::State::RunInRealTime() {
  std::unique_lock lock(mutex);
  while (!ended) {
    if (tasks.empty()) {
      changed.wait(lock);
    } else if (const TimePoint due = tasks.begin()->first - advanced.load();
               due > std::chrono::steady_clock::now()) {
      changed.wait_until(lock, due);
    } else {
      lock.unlock();
      RunFirst({});
      lock.lock();
    }
  }
}

void TestClock::Advance(TimePoint::duration time) {
  const std::lock_guard turn(state_->running);
  const TimePoint::duration goal = advanced() + time;
  while (state_->RunFirst(goal)) {
  }
  const std::lock_guard lock(state_->mutex);
  state_->advanced = std::max(goal, advanced());
  state_->changed.notify_one();
}

void TestClock::RunAt(Owner& owner, TimePoint time, std::function<void(Wake)> task) {
  {
    const std::lock_guard lock(state_->mutex);
    if (!owner.stopped) {
      state_->tasks.emplace(time, Task{&owner, std::move(task)});
      return state_->changed.notify_one();
    }
  }
  task(Wake::kStopped);
}

void TestClock::Stop(Owner& owner) {
  const std::lock_guard turn(state_->running);
  std::vector<Task> left;
  {
    const std::lock_guard lock(state_->mutex);
    owner.stopped = true;
    for (auto task = state_->tasks.begin(); task != state_->tasks.end();) {
      const auto here = task++;
      if (here->second.owner == &owner) left.push_back(std::move(state_->tasks.extract(here).mapped()));
    }
  }
  for (const Task& task : left) task.run(Wake::kStopped);
}

}  // namespace testing
}  // namespace sdk_v1
}  // namespace gyre
