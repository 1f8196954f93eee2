// A get, put or delete in a linearizable keyspace. It turns the call into a command for the Paxos proposer
// (consensus/register_proposer.h), and the command's outcome into the reply.
#pragma once

#include <string>
#include <utility>

#include "server/core/coordinator/op_env.h"

namespace gyre {

// Invariant: the operation exists exactly as long as the proposer has its command.
class RegisterOp final : public CallOp {
 public:
  // `call` is a GetCall, PutCall or DeleteCall.
  template <typename KeyCall>
  static void Begin(const Turn& turn, OpEnv& env, const Origin& origin, const KeyspaceSpec& keyspace,
                    KeyCall call, Micros deadline);

  // The parts of the call that the reply needs.
  struct Request {
    std::string keyspace;
    std::string key;
    std::string row_key;
    int majority = 0;
    bool returns_value_found = false;  // if its condition fails
    bool is_retry = false;
  };
  RegisterOp(OpId id, OpEnv& env, const Origin& origin, Request&& request)
      : CallOp(id, env, origin), request_(std::move(request)) {}

  void OnCommandEnded(const Turn& turn, const RegisterProposer::Ended& ended);
  void OnAlarm(const Turn& turn) override;
  // The proposer handles these two.
  void OnPeerLost(const Turn&, NodeId) override {}
  void OnLayoutsChanged(const Turn&) override {}
  void Describe(SlowCall& slow) const override;

 private:
  const Request request_;
};

}  // namespace gyre
