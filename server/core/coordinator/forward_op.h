// A call that another node coordinates. This node passes it on, and relays the result.
#pragma once

#include <string>
#include <utility>

#include "server/core/coordinator/op_env.h"

namespace gyre {

// Invariant: a call is forwarded at most once, so it cannot circle between nodes that disagree.
class ForwardOp final : public CallOp {
 public:
  // `call` is a put, a delete, or a get in a linearizable keyspace.
  template <typename KeyCall>
  static void Begin(const Turn& turn, OpEnv& env, const Origin& origin, NodeId to, KeyCall call,
                    Micros deadline) {
    ForwardOp& op =
        env.ops.Add<ForwardOp>(env.ops.NewId(), deadline, env, origin, to, call.keyspace, call.key);
    op.Send(turn, std::move(call), deadline);
  }

  ForwardOp(OpId id, OpEnv& env, const Origin& origin, NodeId to, std::string keyspace, std::string key)
      : CallOp(id, env, origin), to_(to), keyspace_(std::move(keyspace)), key_(std::move(key)) {}

  void OnForwardReply(const Turn& turn, NodeId from, CallResult&& result);
  void OnAlarm(const Turn& turn) override { FailUnanswered(turn); }
  void OnPeerLost(const Turn& turn, NodeId node) override;
  void OnLayoutsChanged(const Turn&) override {}  // The other node handles the change.
  void Describe(SlowCall& slow) const override;

 private:
  void Send(const Turn& turn, Call&& call, Micros deadline) const;
  void FailUnanswered(const Turn& turn);
  bool is_get() const { return origin().operation == Operation::kGet; }

  const NodeId to_;
  const std::string keyspace_;
  const std::string key_;
};

}  // namespace gyre
