// Layouts with regions, and plans that change their keyspaces.
#include "tests/sim/regions/region_layout.h"

#include <algorithm>
#include <utility>

#include "ring/balance/allocator.h"
#include "server/core/layout/regions.h"

namespace gyre::sim {

Layout RegionLayout(const std::vector<RegionCopies>& members, const std::vector<KeyspaceSpec>& keyspaces) {
  Layout layout = {.epoch = 1};
  for (const auto& [region, count] : members) {
    if (!region.empty()) layout.regions.push_back(region);
    for (int i = 0; i < count; ++i) {
      const NodeId id{layout.members.size() + 1};
      layout.members.push_back({.id = id, .tokens = HashedTokens(id, kTokensWithRegions), .region = region});
      layout.voters.push_back(id);
    }
  }
  layout.cluster_id = ClusterIdOf(layout.voters);
  layout.keyspace_ids_used = 1;
  layout.keyspaces = {PlacedIn(layout, {.id = 1, .name = "default", .n = std::min(3, members.front().n)})};
  for (const KeyspaceSpec& keyspace : keyspaces) layout = WithKeyspace(layout, keyspace).value();
  return layout;
}

// A region with one member is mostly there for its vote, and gets no copy.
KeyspaceSpec DrawCopies(Random& random, const Layout& layout, KeyspaceSpec keyspace) {
  if (layout.regions.empty()) return keyspace;
  keyspace.regions.clear();
  while (keyspace.regions.empty()) {
    for (const std::string& region : layout.regions) {
      const size_t most = std::min<size_t>(MembersInRegion(layout, region).size(), 3);
      if (!random.Chance(most == 1 ? 0.2 : 0.8)) continue;
      keyspace.regions.push_back(
          {region, static_cast<int>(random.Chance(0.6) ? most : 1 + random.Below(most))});
    }
  }
  std::swap(keyspace.regions.front(), keyspace.regions[random.Below(keyspace.regions.size())]);
  keyspace.local_quorums = !keyspace.linearizable() && random.Chance(0.7);
  return PlacedIn(layout, std::move(keyspace));
}

MemberChanges DrawRegrouping(Random& random, const Layout& layout) {
  MemberChanges changes;
  for (const KeyspaceSpec& keyspace : layout.keyspaces) {
    if (keyspace.regions.empty() || random.Chance(0.5)) continue;
    MemberChanges::Placement placement = {.keyspaces = keyspace.name};
    const uint64_t dice = random.Below(4);
    if (dice == 0 && !keyspace.linearizable()) {
      placement.local_quorums = !keyspace.local_quorums;
    } else if (dice == 1 && keyspace.regions.size() > 1) {
      placement.home = keyspace.regions.back().region;
    } else {
      const KeyspaceSpec next = DrawCopies(random, layout, keyspace);
      for (const std::string& region : layout.regions)
        placement.copies.push_back({region, CopiesIn(next, region)});
      placement.home = next.regions.front().region;
      if (random.Chance(0.3)) placement.local_quorums = next.local_quorums;
    }
    changes.placements.push_back(std::move(placement));
  }
  return changes;
}

MemberChanges PlanWithoutLostRegion(const Layout& layout) {
  const auto is_lost = [&](const std::string& region) {
    return std::ranges::includes(layout.given_up, MembersInRegion(layout, region));
  };
  const auto lost = std::ranges::find_if(layout.regions, is_lost);
  const auto other = std::ranges::find_if_not(layout.regions, is_lost);
  if (lost == layout.regions.end() || other == layout.regions.end()) return {};
  MemberChanges changes;
  for (const KeyspaceSpec& keyspace : layout.keyspaces) {
    if (CopiesIn(keyspace, *lost) == 0) continue;
    changes.placements.push_back({.keyspaces = keyspace.name,
                                  .copies = {{*lost, 0}, {*other, std::max(CopiesIn(keyspace, *other), 1)}},
                                  .home = *other});
  }
  if (changes.empty()) changes.remove = MembersInRegion(layout, *lost);
  return changes;
}

int CopiesInAll(const KeyspaceSpec& keyspace) {
  int all = 0;
  for (const RegionCopies& each : keyspace.regions) all += each.n;
  return std::max(all, keyspace.n);
}

int CopiesIn(const KeyspaceSpec& keyspace, const std::string& region) {
  if (keyspace.regions.empty()) return RegionOrDefault(region) == kDefaultRegion ? keyspace.n : 0;
  const auto found = std::ranges::find(keyspace.regions, region, &RegionCopies::region);
  return found == keyspace.regions.end() ? 0 : found->n;
}

}  // namespace gyre::sim
