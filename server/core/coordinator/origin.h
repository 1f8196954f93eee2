// Where a call came from, and so where its result goes.
#pragma once

#include <optional>
#include <string_view>

#include "server/core/message/turn.h"

namespace gyre {

// Who is told the result of a call: a client of this node, the node that forwarded it, or another operation.
struct Origin {
  Ticket ticket;
  NodeId forwarded_by;  // zero: a client of this node
  OpId forwarded_op = 0;
  Operation operation = Operation::kGet;
  std::optional<ReplicaCount::How> quorum;
  uint32_t keyspace = 0;  // once it is found
  Instant arrived;
  OpId op = 0;  // what works on it here, once something does
  // If not 0, the call is a get of this SettleOp, for the row at `place` of its page.
  OpId settles_for = 0;
  uint32_t place = 0;
  bool failed_over = false;  // It was first forwarded to a node that may still carry it out.
  bool has_yielded = false;  // This node began to coordinate it, and met another proposer (register_op.h).
  NodeId refused_by = {};    // It was forwarded to this node, which did not start it.

  // The region of the node that the client has asked. It decides which replicas count (ring/replication.h).
  // Empty if that node is no member, or the cluster has no regions.
  std::string_view region(const Turn& turn) const {
    return turn.layouts.RegionOf(forwarded_by ? forwarded_by : turn.self);
  }

  static Origin OfClient(const ClientCall& call);
  static Origin OfPeer(const FromPeer& input, const Call& call);
};

}  // namespace gyre
