// Layouts with regions, and the copies that a seed draws for their keyspaces.
#pragma once

#include <vector>

#include "server/core/layout/plan.h"
#include "tests/sim/world/random.h"

namespace gyre::sim {

// Few tokens make few ranges, which keeps a seed cheap.
inline constexpr uint32_t kTokensWithRegions = 2;

// A first layout with so many members in each region. Their ids count from 1 in that order. The keyspace
// "default" has up to three copies in the first region.
Layout RegionLayout(const std::vector<RegionCopies>& members,
                    const std::vector<KeyspaceSpec>& keyspaces = {});

// `keyspace` with any copies, home and kind of quorum that fit `layout`.
KeyspaceSpec DrawCopies(Random& random, const Layout& layout, KeyspaceSpec keyspace);
// A plan that changes the copies, the home or the kind of quorum of some keyspaces. Gyre may refuse it.
MemberChanges DrawRegrouping(Random& random, const Layout& layout);
// The next plan by which a region goes whose members are all given up: first its copies, and then they.
// Empty if there is no such region, or no other.
MemberChanges PlanWithoutLostRegion(const Layout& layout);

// Those of all regions together.
int CopiesInAll(const KeyspaceSpec& keyspace);
int CopiesIn(const KeyspaceSpec& keyspace, const std::string& region);

}  // namespace gyre::sim
