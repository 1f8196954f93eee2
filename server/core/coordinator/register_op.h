// A get, put or delete in a linearizable keyspace. It turns the call into a command for the Paxos proposer
// (consensus/register_proposer.h), and the command's outcome into the reply.
//
// Any replica could coordinate safely, but two proposers of one key would outbid each other. So calls are
// forwarded to the key's first responsive replica, with one exception. Where rounds are short, a replica
// coordinates its own clients' calls for keys that no other node is writing. That saves a hop, and keeps a
// client's batch together. If it then meets another proposer, it *yields*, and forwards the call after all.
#pragma once

#include <memory>
#include <optional>
#include <string>
#include <utility>

#include "server/core/coordinator/forward_op.h"
#include "server/core/coordinator/op_env.h"

namespace gyre {

// A round holds the key's row in memory on every replica, however small the call is. So a write that may
// replace a large row first passes the ReplaceGate, and keeps its reservation until it ends.
//
// Invariant: the proposer has the command for as long as the operation exists, unless it waits at the gate.
class RegisterOp final : public CallOp {
 public:
  // `call` is a GetCall, PutCall or DeleteCall.
  template <typename KeyCall>
  static void Begin(const Turn& turn, OpEnv& env, const Origin& origin, const KeyspaceSpec& keyspace,
                    KeyCall call, Instant deadline);

  struct Request {
    ForwardOp::KeyCall call;  // Without its value, which is in the command.
    Instant deadline;
    std::string row_key;
    int majority = 0;
    bool returns_value_found = false;  // if its condition fails
    bool is_retry = false;
  };
  RegisterOp(OpId id, OpEnv& env, const Origin& origin, Request&& request)
      : CallOp(id, env, origin),
        request_(std::move(request)),
        reservation_(env.register_gate.NewReservation()) {}

  void PassGate(const Turn& turn);
  // This node's row has been read, so the reservation can be corrected.
  void OnRowRead();
  void OnCommandEnded(const Turn& turn, const RegisterProposer::Ended& ended);
  void OnAlarm(const Turn& turn) override;
  // The proposer handles these two.
  void OnPeerLost(const Turn&, NodeId) override {}
  void OnLayoutsChanged(const Turn&) override {}
  void Describe(SlowCall& slow) const override;

 private:
  void Start(const Turn& turn, RegisterCommand command);
  void Yield(const Turn& turn, RegisterCommand command);
  const std::string& key() const;
  void Reserve(const Turn& turn);
  // The size of this node's row, or nullopt if that is not in memory.
  std::optional<size_t> RowBytes() const;

  Request request_;
  HeldBytes reservation_;
  std::unique_ptr<RegisterCommand> at_gate_;
};

}  // namespace gyre
