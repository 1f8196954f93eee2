// Which threads are within a callback.
#include "client/sdk/base/callbacks.h"

namespace gyre {
inline namespace sdk_v1 {
namespace {

thread_local int callbacks_entered = 0;
thread_local NestedAnswer* innermost_answer = nullptr;

}  // namespace

InCallback::InCallback() { ++callbacks_entered; }

InCallback::~InCallback() { --callbacks_entered; }

NestedAnswer::NestedAnswer()
    : outer_(std::exchange(innermost_answer, this)), depth_(outer_ == nullptr ? 1 : outer_->depth_ + 1) {}

NestedAnswer::~NestedAnswer() {
  while (!postponed_.empty()) {
    const InCallback in_callback;  // also for the destructors of what the callbacks own
    for (const std::function<void()>& answer : std::exchange(postponed_, {})) answer();
  }
  innermost_answer = outer_;
}

bool NestedAnswer::AtLimit() {
  constexpr int kDepthMax = 16;
  return innermost_answer != nullptr && innermost_answer->depth_ == kDepthMax;
}

void NestedAnswer::Postpone(std::function<void()> answer) {
  innermost_answer->postponed_.push_back(std::move(answer));
}

absl::Status StoppedByToken() { return absl::CancelledError("the call was ended by its stop token"); }

absl::Status MayBlock() {
  if (callbacks_entered == 0) return absl::OkStatus();
  return absl::FailedPreconditionError(
      "a blocking call was made within a callback, where it would stall the client; nothing was sent. Use "
      "its "
      "asynchronous form, or make it on a thread of your own");
}

}  // namespace sdk_v1
}  // namespace gyre
