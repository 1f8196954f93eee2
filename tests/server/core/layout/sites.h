// A cluster in three regions, and changes of it.
#pragma once

#include <initializer_list>
#include <string>

#include "server/core/layout/layout_line.h"
#include "server/core/layout/plan.h"

namespace gyre::sites {

inline constexpr NodeId E1{11}, E2{12}, E3{13}, E4{14}, W1{21}, W2{22}, W3{23}, W4{24}, N1{31};

inline MemberChanges Joining(const std::string& region, std::initializer_list<NodeId> nodes) {
  MemberChanges changes;
  for (const NodeId node : nodes) changes.add.push_back({.node = node, .region = region});
  return changes;
}
inline MemberChanges Copying(const char* keyspaces, const char* copies, const char* home = "") {
  return {.placements = {{keyspaces, ParseCopies(copies, /*least=*/0).value(), home}}};
}
inline MemberChanges Localizing(const char* keyspaces, bool local = true) {
  return {.placements = {{.keyspaces = keyspaces, .local_quorums = local}}};
}
// When the rebalance has ended.
inline Layout After(const Layout& base, const MemberChanges& changes) {
  return Finished(WithMembers(base, changes).value(), /*renew=*/true).value();
}

inline Layout Unnamed() { return FirstLayout({{E1}, {E2}, {E3}}); }
inline Layout East() { return After(Unnamed(), {.name_region = "east"}); }
// 3 + 3 + 1 members. `default` has east=3, and `carts` has east=3,west=3 with local quorums.
inline Layout Shop() {
  const Layout all = After(After(East(), Joining("west", {W1, W2, W3})), Joining("north", {N1}));
  return WithKeyspace(all, {.name = "carts", .regions = {{"east", 3}, {"west", 3}}, .local_quorums = true})
      .value();
}

}  // namespace gyre::sites
