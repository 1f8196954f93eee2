// Members with one token each, evenly spaced. With N = 3, the range of node i is also on nodes i+1 and i+2.
#pragma once

#include <string>
#include <vector>

#include "server/core/layout/layout.h"

namespace gyre::sim {

inline Layout EvenRing(uint64_t size, const std::vector<KeyspaceSpec>& keyspaces = {}) {
  std::vector<FirstMember> members;
  for (uint64_t id = 1; id <= size; ++id) members.push_back({NodeId{id}, ""});
  Layout layout = FirstLayout(std::move(members));
  for (Member& member : layout.members) member.tokens = {Token{UINT64_MAX / size * member.id.value - 7}};
  for (const KeyspaceSpec& keyspace : keyspaces) layout = *WithKeyspace(layout, keyspace);
  return layout;
}

// A key in the range of that node, which is counted from 0.
inline std::string KeyAt(uint64_t node, uint64_t size) {
  for (int i = 0;; ++i) {
    if (TokenOf(std::to_string(i)).value / (UINT64_MAX / size) == node) return std::to_string(i);
  }
}

}  // namespace gyre::sim
