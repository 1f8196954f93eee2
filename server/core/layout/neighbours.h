// A node's neighbours are the members with which it shares keys. docs/design/scale.md says why that matters.
#pragma once

#include <set>

#include "server/core/layout/layout.h"

namespace gyre {

// In a large cluster, what each member tells every other one is told less often.
inline bool IsLarge(const Layout& layout) { return layout.members.size() > 8; }

// In any keyspace; none if `node` is no member.
inline std::set<NodeId> NeighboursOf(const View& view, NodeId node) {
  std::set<NodeId> neighbours;
  std::set<Copies> seen;
  for (const KeyspaceSpec& keyspace : view.layout.keyspaces) {
    if (!seen.insert(keyspace.copies()).second) continue;
    for (const ReplicaRange& range : view.ReplicationOf(keyspace).RangesOf(node)) {
      for (const MemberIndex member : range.members) neighbours.insert(view.ring.members()[member].id);
    }
  }
  neighbours.erase(node);
  return neighbours;
}

}  // namespace gyre
