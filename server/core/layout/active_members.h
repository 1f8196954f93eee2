// The members that take part in the cluster-wide agreements on time and on the stable cut.
#pragma once

#include <vector>

#include "server/core/layout/layouts.h"

namespace gyre {

// The members of both active layouts, without those that are declared dead. REQUIRES: layouts.view.
inline std::vector<NodeId> ActiveMembers(const Layouts& layouts) {
  std::vector<NodeId> nodes;
  nodes.reserve(layouts.view->layout.members.size());
  for (const Member& member : layouts.view->layout.members) nodes.push_back(member.id);
  if (layouts.other != nullptr) {
    for (const Member& member : layouts.other->layout.members) {
      if (layouts.view->ring.IndexOf(member.id) < 0) nodes.push_back(member.id);
    }
  }
  std::erase_if(nodes, [&](NodeId node) { return layouts.GaveUp(node); });
  return nodes;
}

}  // namespace gyre
