// Which calls may be repeated after an attempt whose outcome is unknown. Pure functions.
#pragma once

#include <cstdint>
#include <variant>

#include "gyre/connection.h"

namespace gyre {
inline namespace sdk_v1 {

enum class KeyspaceKind : uint8_t { kUnknown, kSiblings, kLastWriteWins, kLinearizable };

// What the client knows when it sends a write.
struct WriteConditions {
  KeyspaceKind keyspace = KeyspaceKind::kUnknown;
  uint64_t cluster_ms = 0;     // The cluster's time, in milliseconds since 1970; 0 if it is not known.
  bool orders_writes = false;  // Topology.orders_writes
  bool local_quorums = false;
  int n = 0;                     // The keyspace's copies in all regions; 0 if it is not known.
  Replicas w = Replicas::One();  // the keyspace's
  uint64_t stamp_ms = 0;         // NodeClocks::StampAt
};

enum class RetrySafety : uint8_t {
  // A read, a linearizable write, or a delete with a context where siblings are kept. However late such an
  // attempt arrives, it cannot undo a later write.
  kSafe,
  kAboveLimit,  // Its retry gets a timestamp above the limit of this attempt, and need not wait.
  kAfterLimit,  // The same, but no majority orders later writes above that. So the retry waits for the limit.
  kUnprotected,  // A put without the cluster's time. It is repeated only if its connection breaks.
  // A delete without the cluster's time, or without Topology.orders_writes. Its retry could remove a later
  // value.
  kUnsafe,
};

// Whether a call may leave a node whose connection still works.
inline bool IsRepeatable(RetrySafety safety) {
  return safety != RetrySafety::kUnprotected && safety != RetrySafety::kUnsafe;
}

inline bool IsWriteRequest(const Request& request) {
  return std::holds_alternative<PutRequest>(request) || std::holds_alternative<DeleteRequest>(request);
}

// Whether only a linearizable keyspace accepts this request.
bool IsConditionalWrite(const Request& request);

// A keyspace of unknown kind is treated as last-write-wins, which is the most restrictive.
RetrySafety RetrySafetyOf(const Request& request, const WriteConditions& conditions);

}  // namespace sdk_v1
}  // namespace gyre
