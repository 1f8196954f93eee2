// Where a write goes: its replicas, its quorum, and the node that coordinates it.
#pragma once

#include <absl/status/status.h>
#include <bit>
#include <string_view>

#include "server/core/coordinator/op_env.h"
#include "server/core/coordinator/write_request.h"
#include "server/core/layout/replica_set.h"

namespace gyre {

// During a rebalance a write needs W acknowledgements among the new replicas, and also among the old ones.
struct WriteRoute {
  ReplicaSet replicas;               // From HoldersOf, so it includes fallbacks.
  Quorum::Group need = {};           // in the newest layout
  Quorum::Group need_previous = {};  // in the previous layout; empty unless data is moving

  // Whether its quorum meets that of every other such write.
  bool needs_majority() const { return 2 * need.need > std::popcount(need.slots); }
};

// Sets the two quorums of `route`. Fails as NeededReplicas does, and then changes nothing.
absl::Status SetWriteQuorums(const WriteRequest& request, std::string_view region, WriteRoute& route);

// Returns UNAVAILABLE if too few replicas and fallbacks are up for one of the quorums.
absl::Status CheckQuorumsAreUp(const Turn& turn, const WriteRoute& route);

// The node that coordinates the write. That is normally this node if it is a primary replica, and otherwise
// the first primary replica that is up; the definition has the full order. A fallback coordinates only if no
// primary of the quorum group is up. If this node `may_yield`, it prefers another that is as suitable while
// its own clock is off or its disk cannot store the write. A call that was forwarded must not yield again.
// REQUIRES: CheckQuorumsAreUp has passed.
NodeId ChooseCoordinator(const Turn& turn, const WriteRequest& request, std::string_view region,
                         const WriteRoute& route, bool may_yield, OpEnv& env);

}  // namespace gyre
