// Reads the settings that matter for retries from a topology.
#include "client/sdk/transport/keyspace_kinds.h"

#include <algorithm>

#include "client/sdk/transport/wire.h"

namespace gyre {
inline namespace sdk_v1 {
namespace {

KeyspaceKind KindOf(const v1::Keyspace& keyspace) {
  if (keyspace.conflict() == "siblings") return KeyspaceKind::kSiblings;
  if (keyspace.conflict() == "last-write-wins") return KeyspaceKind::kLastWriteWins;
  return keyspace.conflict() == "linearizable" ? KeyspaceKind::kLinearizable : KeyspaceKind::kUnknown;
}

int CopiesOf(const v1::Keyspace& keyspace) {
  uint32_t copies = 0;
  for (const v1::RegionCopies& region : keyspace.copies()) copies += region.n();
  return static_cast<int>(std::max(copies, keyspace.n()));
}

}  // namespace

KeyspaceKinds::KeyspaceKinds(const v1::Topology& topology) : orders_writes_(topology.orders_writes()) {
  for (const v1::Keyspace& keyspace : topology.keyspaces()) {
    keyspaces_[keyspace.name()] = {.keyspace = KindOf(keyspace),
                                   .local_quorums = keyspace.local_quorums(),
                                   .n = CopiesOf(keyspace),
                                   .w = ReplicasOf(keyspace.w()).value_or(Replicas::Quorum())};
  }
}

KeyspaceKinds KeyspaceKinds::WithOrdersWrites(bool orders_writes) const {
  KeyspaceKinds kinds = *this;
  kinds.orders_writes_ = orders_writes;
  return kinds;
}

WriteConditions KeyspaceKinds::Of(const std::string& keyspace) const {
  const auto found = keyspaces_.find(keyspace);
  WriteConditions conditions = found == keyspaces_.end() ? WriteConditions{} : found->second;
  conditions.orders_writes = orders_writes_;
  return conditions;
}

}  // namespace sdk_v1
}  // namespace gyre
