// Whether the data that a plan moves fits on its receivers' disks.
#pragma once

#include <string>
#include <vector>

#include "server/core/layout/plan.h"

namespace gyre {

// One sentence for each receiver that would be left with less than its reserve, for a few of them at most. A
// node's old copies stay until the rebalance has ended, so they free nothing in time. Nodes that do not
// report their free space are left out. A pure function.
std::vector<std::string> WarningsAboutSpace(const std::vector<Plan::Move>& moves,
                                            const ClusterStatistics& statistics);

}  // namespace gyre
