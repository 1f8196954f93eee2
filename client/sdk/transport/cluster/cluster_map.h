// What a connection takes from a topology: whom it can send calls to, and what it must know of each keyspace.
#pragma once

#include <absl/functional/function_ref.h>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "client/sdk/transport/cluster/routing.h"
#include "proto/kv.pb.h"

namespace gyre {
inline namespace sdk_v1 {

// The routings and `members` have only the nodes of one region.
struct ClusterMap {
  Routing::Input routing;  // by the newest layout
  // Only during a rebalance: the replicas that have the rows. Not for linearizable keyspaces, whose calls
  // every node forwards to the first replica of `routing`.
  std::optional<Routing::Input> serving;
  std::set<std::string> read_by_one;  // keyspaces of which one replica answers a get
  std::set<std::string> linearizable;
  // Those of them in which any replica coordinates a key that no other node is writing.
  std::set<std::string> coordinated_anywhere;
  std::vector<PeerId> members;         // that have an address, and are not given up
  std::map<uint64_t, PeerId> by_node;  // the same, by their ids
  std::map<uint64_t, PeerId> distant;  // as `by_node`, for the other regions
  std::vector<PeerId> absent;          // those of all regions that are not up
  std::map<PeerId, Rank> opinions;     // of the `members` that are not up, or refill
  bool all_up = true;                  // of the members that are not given up
};

// `peer_of` gives the peer of an address, or kNoPeer. A member that was given up keeps its place in the ring,
// and gets no peer. `region` need not be that of the node which has answered.
ClusterMap MapOf(const v1::Topology& topology, absl::FunctionRef<PeerId(const std::string&)> peer_of,
                 std::string_view region = {});

// They refer to `topology`.
std::vector<std::reference_wrapper<const v1::Node>> NodesOfAllRegions(const v1::Topology& topology);
absl::StatusOr<Ring> RingOfAllRegions(const v1::Topology& topology);

// Fails as a call in that keyspace would.
absl::StatusOr<KeyspaceRules> RulesIn(const v1::Topology& topology, const std::string& keyspace);

}  // namespace sdk_v1
}  // namespace gyre
