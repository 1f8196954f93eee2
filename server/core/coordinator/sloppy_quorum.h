// The sloppy quorum: which nodes take part in a read or write of a key, and how many of them must answer.
//
// A key is stored on the first N nodes of its preference list, its *primary replicas*. Suppose that these are
// A, B and C, and that C is down when a call begins. Then D, the next node of the list that is up, takes C's
// place as a *fallback*:
//
// - In a write, D stores the record as a hint for C, and its acknowledgement counts towards W.
// - In a read, D counts towards R only if it holds the key in such a hint for C (Replica::FetchRow).
//
// A *strict* call or keyspace counts only the primary replicas. D still stores the hint, but the write does
// not wait for it, and no read asks D.
//
// Fallbacks are chosen when a call begins, and a sloppy write chooses again if the layout changes. No
// fallback is added for a replica that fails or hangs during the call.
//
// With regions, only the replicas of the client's *quorum group* count (ring/replication.h), and only they
// get fallbacks. Below, `region` is Origin::region, which selects that group.
//
// Pure functions. Source: DeCandia et al., "Dynamo", section 4.6.
#pragma once

#include <absl/status/statusor.h>
#include <optional>
#include <string_view>

#include "server/core/layout/replica_set.h"
#include "server/core/message/turn.h"

namespace gyre {

// The nodes that a read may ask. A replica that is down stays in the set if no fallback replaces it.
ReplicaSet ReadersOf(const Turn& turn, const KeyspaceSpec& keyspace, Token token, bool strict,
                     std::string_view region);

// The nodes that a write is sent to, in all regions. During a rebalance these are both the old and the new
// replicas. A replica that is down stays in the set if no fallback replaces it.
ReplicaSet HoldersOf(const Turn& turn, const KeyspaceSpec& keyspace, Token token, bool strict,
                     std::string_view region);

// The same as for a sloppy write, even in a strict keyspace.
ReplicaSet HoldersWithFallbacks(const Turn& turn, const KeyspaceSpec& keyspace, Token token,
                                std::string_view region);

// How many nodes in `slots` are up.
int CountUp(const Turn& turn, const ReplicaSet& replicas, Quorum::Slots slots);

// R or W as a number: `asked` by the call, or else the keyspace's `usual` setting. `replicas` is the size of
// the quorum group. Returns INVALID_ARGUMENT, naming `field`, if the number exceeds the replication factor,
// and UNAVAILABLE if the cluster currently has too few nodes.
absl::StatusOr<int> NeededReplicas(const char* field, const std::optional<ReplicaCount>& asked,
                                   const ReplicaCount& usual, const KeyspaceSpec& keyspace, int replicas,
                                   std::string_view region);

// False if the keyspace has local quorums and the client's region is unknown. Suppose that a client in the
// west still uses a node that was removed. If its get were served by the keyspace's home region, it would
// miss the puts that only the west has acknowledged.
bool KnowsGroup(const Turn& turn, const KeyspaceSpec& keyspace, std::string_view region);

// The keyspace as defined by the layout that serves reads. During a rebalance that can be the previous
// layout, with another replication factor.
const KeyspaceSpec& AsRead(const Turn& turn, const KeyspaceSpec& keyspace);

}  // namespace gyre
