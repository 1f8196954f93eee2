// A call that another node coordinates. This node passes it on, and relays the result.
//
// If that node is silent (silent_peers.h) or its link breaks, a linearizable call *fails over*: it begins
// again as a retry, which the next replica coordinates. That happens once at most. An ordinary write is
// reported as unanswered as soon as its client may retry it.
//
// A node that has just resumed from a pause refuses writes without starting them. A linearizable write then
// also begins again, once, with another coordinator.
#pragma once

#include <optional>
#include <string>
#include <variant>

#include "server/core/coordinator/op_env.h"

namespace gyre {

// Invariant: only the node that the client has asked forwards a call, so it cannot circle between nodes that
// disagree.
class ForwardOp final : public CallOp {
 public:
  // A get is forwarded only in a linearizable keyspace.
  using KeyCall = std::variant<PutCall, GetCall, DeleteCall>;
  // The call as a retry in a linearizable keyspace, or nullopt if it must not be repeated.
  static std::optional<KeyCall> RegisterRetryOf(KeyCall call);
  // REQUIRES: `origin.keyspace` is set.
  static void Begin(const Turn& turn, OpEnv& env, const Origin& origin, NodeId to, KeyCall&& call,
                    Instant deadline);

  ForwardOp(OpId id, OpEnv& env, const Origin& origin, NodeId to, Instant deadline)
      : CallOp(id, env, origin), to_(to), deadline_(deadline) {}

  void OnForwardReply(const Turn& turn, NodeId from, CallResult&& result);
  void OnAlarm(const Turn& turn) override;
  void OnPeerLost(const Turn& turn, NodeId node) override;
  void OnLayoutsChanged(const Turn&) override {}  // The other node handles the change.
  void Describe(SlowCall& slow) const override;

 private:
  void Send(const Turn& turn, KeyCall&& call, bool may_stamp);
  void SendWithoutStamp(const Turn& turn);
  void CheckLater(const Turn& turn);
  bool TryFailOver(const Turn& turn);
  void BeginAgain(const Turn& turn, const Origin& again, const KeyspaceSpec& keyspace);
  void FailUnanswered(const Turn& turn);
  bool is_get() const { return origin().operation == Operation::kGet; }

  const NodeId to_;
  const Instant deadline_;
  std::string keyspace_;
  std::string key_;
  size_t value_bytes_ = 0;
  bool is_linearizable_ = false;
  bool has_own_stamp_ = false;  // The client has sent none.
  Duration patience_ = {};
  Instant check_at_;
  std::optional<KeyCall> retry_;  // Set if the call may be repeated.
  uint64_t client_retries_ms_ = UINT64_MAX;
};

}  // namespace gyre
