// Sends the result of a call to its client, or to the node that forwarded it, and reports slow calls.
#pragma once

#include <utility>
#include <vector>

#include "server/core/coordinator/call_op.h"

namespace gyre {

// Not thread-safe.
class ReplySender {
 public:
  // `limits` must outlive it.
  explicit ReplySender(const NodeLimits& limits) : limits_(limits) {}

  // `op` is nullptr if the call is answered before it has an operation.
  void Send(const Turn& turn, const Origin& origin, CallResult&& result, const CallOp* op = nullptr);
  void Fail(const Turn& turn, const Origin& origin, absl::Status status, const CallOp* op = nullptr);

  // The results of calls with Origin::settles_for, which Coordinator passes on.
  struct Settled {
    OpId op = 0;
    uint32_t place = 0;
    CallResult result;
  };
  bool has_settled() const { return !settled_.empty(); }
  std::vector<Settled> TakeSettled() { return std::exchange(settled_, {}); }

  // How many forwarded calls were invalid, since the node started.
  uint64_t forwards_refused() const { return forwards_refused_; }

 private:
  const NodeLimits& limits_;
  std::vector<Settled> settled_;
  uint64_t forwards_refused_ = 0;
};

}  // namespace gyre
