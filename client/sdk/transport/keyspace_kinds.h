// How each keyspace resolves conflicts and counts its writes, by the topology that the client follows.
#pragma once

#include <map>
#include <string>

#include "client/sdk/transport/failover/retry_safety.h"
#include "proto/kv.pb.h"

namespace gyre {
inline namespace sdk_v1 {

// Immutable, so any thread may use it.
class KeyspaceKinds {
 public:
  KeyspaceKinds() = default;
  explicit KeyspaceKinds(const v1::Topology& topology);
  // Topology.orders_writes can change without a new layout.
  bool orders_writes() const { return orders_writes_; }
  KeyspaceKinds WithOrdersWrites(bool orders_writes) const;
  // Leaves `cluster_ms` unset.
  WriteConditions Of(const std::string& keyspace) const;

 private:
  std::map<std::string, WriteConditions> keyspaces_;
  bool orders_writes_ = false;
};

}  // namespace sdk_v1
}  // namespace gyre
