// Coroutines, so that a protocol reads from top to bottom.
//
// A task is a stepped machine that the compiler writes. It stops at each call to the cluster, and takes time
// and chance from Cluster alone. So a seeded test decides which task takes the next step, and which never
// does.
//
// Threads: a task goes on in the thread that delivers its answer, so it must not block. The tasks of one All
// may run at the same time.
#pragma once

#include <atomic>
#include <coroutine>
#include <exception>
#include <functional>
#include <future>
#include <memory>
#include <optional>
#include <utility>
#include <vector>

#include "client/gateways/dynamodb/item/error.h"

namespace gyre::dynamodb {

// How an asynchronous step ended: nothing if it succeeded.
using Failure = std::optional<Error>;

// Where a result meets the coroutine that waits for it. Whichever comes second goes on, so results that are
// there at once do not deepen the stack.
class Meeting {
 public:
  // False if the result is there already.
  bool Wait(std::coroutine_handle<> waiter) noexcept {
    waiter_ = waiter;
    return !one_has_come_.exchange(true);
  }
  // This may be destroyed before it returns.
  void Arrive() noexcept {
    if (one_has_come_.exchange(true)) waiter_.resume();
  }

 private:
  std::coroutine_handle<> waiter_;
  std::atomic<bool> one_has_come_ = false;
};

// Turns a callback into something to await. REQUIRES: it is awaited once, and its callback is called once.
template <typename T>
class Awaited {
 public:
  auto Callback() {
    return [this](T value) {
      value_.emplace(std::move(value));
      meeting_.Arrive();
    };
  }

  bool await_ready() const { return false; }
  bool await_suspend(std::coroutine_handle<> waiter) { return meeting_.Wait(waiter); }
  T await_resume() { return *std::move(value_); }

 private:
  std::optional<T> value_;
  Meeting meeting_;
};

template <typename T>
struct TaskResult {
  void return_value(T returned) { value.emplace(std::move(returned)); }
  T Take() { return *std::move(value); }
  std::optional<T> value;
};
template <>
struct TaskResult<void> {
  void return_void() {}
  void Take() {}
};

// It begins when it is awaited, and gives its result or throws its Error. What it takes by reference must
// outlive it.
template <typename T = void>
class [[nodiscard]] Task {
 public:
  struct promise_type : TaskResult<T> {
    struct End : std::suspend_always {
      void await_suspend(std::coroutine_handle<promise_type> task) noexcept {
        task.promise().meeting.Arrive();
      }
    };
    promise_type() = default;  // as an aggregate it would be made of the coroutine's arguments
    Task get_return_object() { return Task(std::coroutine_handle<promise_type>::from_promise(*this)); }
    std::suspend_always initial_suspend() { return {}; }
    End final_suspend() noexcept { return {}; }
    void unhandled_exception() { thrown = std::current_exception(); }

    bool begun = false;
    Meeting meeting;
    std::exception_ptr thrown;
  };

  Task(Task&& other) noexcept : handle_(std::exchange(other.handle_, nullptr)) {}
  ~Task() {
    if (handle_) handle_.destroy();
  }

  // Lets it run beside the caller. REQUIRES: it is awaited later, whatever is thrown meanwhile.
  void Begin() {
    if (!std::exchange(handle_.promise().begun, true)) handle_.resume();
  }

  bool await_ready() {
    Begin();
    return false;
  }
  bool await_suspend(std::coroutine_handle<> waiter) { return handle_.promise().meeting.Wait(waiter); }
  T await_resume() {
    if (handle_.promise().thrown) std::rethrow_exception(handle_.promise().thrown);
    return handle_.promise().Take();
  }

 private:
  explicit Task(std::coroutine_handle<promise_type> handle) : handle_(handle) {}

  std::coroutine_handle<promise_type> handle_;
};

// Returns what `task` throws, and drops its result.
template <typename T>
Task<Failure> Try(Task<T> task) {
  Failure failure;
  try {
    co_await task;
  } catch (const Error& error) {
    failure = error;
  }
  co_return failure;
}

// Puts the result of `task` there.
template <typename T, typename Place>
Task<> Into(Place& result, Task<T> task) {
  T value = co_await task;
  result = std::move(value);
}

// Runs them side by side, and waits for all. Then it throws what the first of them has thrown.
inline Task<> All(std::vector<Task<>> tasks) {
  for (Task<>& task : tasks) task.Begin();
  std::exception_ptr first;
  for (Task<>& task : tasks) {
    try {
      co_await task;
    } catch (const Error&) {
      if (!first) first = std::current_exception();
    }
  }
  if (first) std::rethrow_exception(first);
}

struct Spawned {
  struct promise_type {
    Spawned get_return_object() { return {}; }
    std::suspend_never initial_suspend() { return {}; }
    std::suspend_never final_suspend() noexcept { return {}; }
    void return_void() {}
    void unhandled_exception() { std::terminate(); }
  };
};

// Runs `task` without waiting for it. `done` must not throw.
template <typename T>
Spawned Spawn(Task<T> task, std::function<void(Failure)> done = nullptr) {
  Failure failure = co_await Try(std::move(task));
  if (done) done(std::move(failure));
}

// Runs `task`, and blocks until it has ended. Not for the threads of the SDK.
inline void Block(Task<> task) {
  const auto ended = std::make_shared<std::promise<Failure>>();
  Spawn(std::move(task), [ended](Failure failure) { ended->set_value(std::move(failure)); });
  if (const Failure failure = ended->get_future().get()) throw Error(*failure);
}

template <typename T>
T Block(Task<T> task) {
  std::optional<T> result;
  Block(Into(result, std::move(task)));
  return *std::move(result);
}

}  // namespace gyre::dynamodb
