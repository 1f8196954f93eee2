// How the SDK calls a program's callbacks, and waits for its own. Internal to the SDK.
#pragma once

#include <absl/status/status.h>
#include <absl/synchronization/notification.h>
#include <condition_variable>
#include <functional>
#include <memory>
#include <mutex>
#include <optional>
#include <stop_token>
#include <utility>
#include <vector>

namespace gyre {
inline namespace sdk_v1 {

// While one lives, its thread runs code of the program on behalf of the client.
class InCallback {
 public:
  InCallback();
  ~InCallback();
  InCallback(const InCallback&) = delete;
  InCallback& operator=(const InCallback&) = delete;
};

// FAILED_PRECONDITION within a callback. Its thread has other answers to deliver, maybe the one waited for.
absl::Status MayBlock();

// Calls `code` at once. An exception ends the program, because gRPC would swallow it, and the other calls of
// a batch would get no answer.
template <typename Code, typename Argument>
void CallProgram(const Code& code, Argument&& argument) noexcept {
  const InCallback in_callback;
  code(std::forward<Argument>(argument));
}

// Bounds how deeply the answers on one thread nest. A call can be answered before it returns, and its
// callback can start the next call, so a long chain would otherwise overflow the stack.
class NestedAnswer {
 public:
  NestedAnswer();
  ~NestedAnswer();  // Runs the postponed answers, in order.
  NestedAnswer(const NestedAnswer&) = delete;
  NestedAnswer& operator=(const NestedAnswer&) = delete;

  static bool AtLimit();
  // Runs `answer` after the innermost callback has returned. REQUIRES: AtLimit().
  static void Postpone(std::function<void()> answer);

 private:
  NestedAnswer* const outer_;
  const int depth_;
  std::vector<std::function<void()>> postponed_;
};

// Gives a call's result to its callback, on this thread. `result` must own its data.
template <typename Callback, typename Result>
void Answer(const Callback& done, Result&& result) {
  if (NestedAnswer::AtLimit()) {
    return NestedAnswer::Postpone(
        [done, result = std::forward<Result>(result)]() mutable { CallProgram(done, std::move(result)); });
  }
  const NestedAnswer nested;
  CallProgram(done, std::forward<Result>(result));
}

// Calls `start` with a callback, and waits for what that is given.
template <typename Result, typename Start>
Result WaitFor(const Start& start) {
  std::optional<Result> result;
  absl::Notification answered;
  start([&](Result given) {
    result.emplace(std::move(given));
    answered.Notify();
  });
  answered.WaitForNotification();
  return *std::move(result);
}

// The same for a call of the program, whose Result can be a status. Within a callback it is not started.
template <typename Result, typename Start>
Result Await(const Start& start) {
  if (absl::Status status = MayBlock(); !status.ok()) return status;
  return WaitFor<Result>(start);
}

absl::Status StoppedByToken();

// As WaitFor, but nullopt as soon as `stop` is requested. What was started goes on, and its result is
// dropped.
template <typename Result, typename Start>
std::optional<Result> WaitUnlessStopped(const std::stop_token& stop, const Start& start) {
  if (stop.stop_requested()) return std::nullopt;
  struct Shared {
    std::mutex mutex;
    std::condition_variable_any answered;
    std::optional<Result> result;
  };
  const auto shared = std::make_shared<Shared>();
  start([shared](Result given) {
    const std::lock_guard lock(shared->mutex);
    shared->result.emplace(std::move(given));
    shared->answered.notify_one();
  });
  std::unique_lock lock(shared->mutex);
  if (!shared->answered.wait(lock, stop, [&] { return shared->result.has_value(); })) return std::nullopt;
  return std::move(shared->result);
}

// As Await, for a read that `stop` may end.
template <typename Result, typename Start>
Result AwaitRead(const std::stop_token& stop, const Start& start) {
  if (absl::Status status = MayBlock(); !status.ok()) return status;
  std::optional<Result> result = WaitUnlessStopped<Result>(stop, start);
  if (!result) return StoppedByToken();
  return *std::move(result);
}

}  // namespace sdk_v1
}  // namespace gyre
