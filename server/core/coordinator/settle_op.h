// Completes a page of a linearizable keyspace, so that it shows only committed values.
//
// A row on which the replicas disagree may hold a write that never commits. A get of its key decides that
// write, and its result replaces the row.
#pragma once

#include <utility>
#include <vector>

#include "server/core/coordinator/op_env.h"
#include "server/core/coordinator/scan_op.h"

namespace gyre {

// A row without values is unsettled. If its get fails, the page ends before it, and the client's next call
// meets the problem. Only the first row can fail the call.
class SettleOp final : public CallOp {
 public:
  static void Begin(const Turn& turn, OpEnv& env, const Origin& origin, ScanOp::Progress&& scan);

  SettleOp(OpId id, OpEnv& env, const Origin& origin, ScanOp::Progress&& scan)
      : CallOp(id, env, origin), scan_(std::move(scan)) {}

  void OnRowSettled(const Turn& turn, uint32_t place, CallResult&& result);
  void OnAlarm(const Turn&) override {}  // Each get ends by the call's deadline.
  void OnPeerLost(const Turn&, NodeId) override {}
  void OnLayoutsChanged(const Turn&) override {}
  void Describe(SlowCall& slow) const override;

 private:
  static constexpr uint32_t kGetsAtOnceMax = 128;

  std::vector<ScanRow>& rows() { return scan_.page.result().rows; }
  void Advance(const Turn& turn);
  void EndPageBefore(uint32_t place);

  ScanOp::Progress scan_;
  uint32_t next_place_ = 0;
  uint32_t gets_ = 0;       // in flight
  size_t value_bytes_ = 0;  // that the gets have added
};

}  // namespace gyre
