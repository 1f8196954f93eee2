// The promise of regions: a call whose group lies in the client's region needs no other region.
#pragma once

#include "tests/sim/cluster.h"

namespace gyre::sim {

// Every member puts, gets and scans in each such keyspace, before and after a region is cut off. Each call
// must succeed in less than a round trip between regions. After the cut, all replicas must get those writes.
// Does nothing in a world without regions. REQUIRES: all faults are over, and the cluster has settled.
void JudgeLocalCalls(World& world, Cluster& cluster);

}  // namespace gyre::sim
