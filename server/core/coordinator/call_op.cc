// How an operation replies and ends.
#include "server/core/coordinator/call_op.h"

#include <cassert>
#include <utility>

#include "server/core/coordinator/op_env.h"

namespace gyre {

void CallOp::SetAlarm(Instant when) const { env_.ops.SetAlarm(when, id()); }

void CallOp::Reply(const Turn& turn, CallResult&& result) {
  assert(!has_replied_);
  has_replied_ = true;
  env_.replies.Send(turn, origin_, std::move(result), this);
}

void CallOp::ReplyError(const Turn& turn, absl::Status status) {
  assert(!has_replied_);
  has_replied_ = true;
  env_.replies.Fail(turn, origin_, std::move(status), this);
}

void CallOp::End() {
  assert(has_replied_);
  env_.ops.Remove(id());
}

void CallOp::EndWithoutReply() {
  assert(!has_replied_);
  env_.ops.Remove(id());
}

void CallOp::Fail(const Turn& turn, absl::Status status) {
  ReplyError(turn, std::move(status));
  End();
}

}  // namespace gyre
