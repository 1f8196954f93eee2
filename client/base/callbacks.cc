// Which threads are within a callback.
#include "client/base/callbacks.h"

namespace gyre {
inline namespace sdk_v1 {
namespace {

thread_local int callbacks_entered = 0;

}  // namespace

InCallback::InCallback() { ++callbacks_entered; }

InCallback::~InCallback() { --callbacks_entered; }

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
