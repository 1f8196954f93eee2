// What a connection takes from a topology: whom it can send calls to, and what it must know of each keyspace.
#pragma once

#include <absl/functional/function_ref.h>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "client/transport/routing.h"
#include "proto/kv.pb.h"

namespace gyre {
inline namespace sdk_v1 {

struct ClusterMap {
  Routing::Input routing;  // by the newest layout
  // Only while some replicas are fetching their rows, in a rebalance or a refill: it prefers those that have
  // them. Not for linearizable keyspaces, whose calls every node forwards to the first replica of `routing`.
  std::optional<Routing::Input> serving;
  std::set<std::string> read_by_one;  // keyspaces of which one replica answers a get
  std::set<std::string> linearizable;
  std::vector<PeerId> members;         // that have an address, and are not given up
  std::map<uint64_t, PeerId> by_node;  // the same, by their ids
  std::vector<PeerId> absent;          // those of them that are not up
  bool all_up = true;                  // of the members that are not given up
};

// `peer_of` gives the peer of an address, or kNoPeer. A member that was given up keeps its place in the ring,
// and gets no peer.
ClusterMap MapOf(const v1::Topology& topology, absl::FunctionRef<PeerId(const std::string&)> peer_of);

// Fails as a call in that keyspace would.
absl::StatusOr<KeyspaceRules> RulesIn(const v1::Topology& topology, const std::string& keyspace);

}  // namespace sdk_v1
}  // namespace gyre
