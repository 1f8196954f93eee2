// Reads the conflict rules from a topology.
#include "client/transport/keyspace_kinds.h"

namespace gyre {
inline namespace sdk_v1 {

KeyspaceKinds::KeyspaceKinds(const v1::Topology& topology) {
  for (const v1::Keyspace& keyspace : topology.keyspaces()) {
    if (keyspace.conflict() == "siblings") kinds_[keyspace.name()] = KeyspaceKind::kSiblings;
    if (keyspace.conflict() == "last-write-wins") kinds_[keyspace.name()] = KeyspaceKind::kLastWriteWins;
    if (keyspace.conflict() == "linearizable") kinds_[keyspace.name()] = KeyspaceKind::kLinearizable;
  }
}

WriteConditions KeyspaceKinds::Of(const std::string& keyspace) const {
  const auto found = kinds_.find(keyspace);
  return {found == kinds_.end() ? KeyspaceKind::kUnknown : found->second};
}

}  // namespace sdk_v1
}  // namespace gyre
