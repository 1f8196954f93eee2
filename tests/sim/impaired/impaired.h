// Simulations that judge liveness. A storm accepts any error while its faults last. Here one node is
// impaired, and it stays linked, so that the others must get past it by themselves.
#pragma once

#include <array>

#include "tests/sim/simulation.h"
#include "tests/sim/world/calm_cluster.h"

namespace gyre::sim {

// One keyspace for each conflict rule, all with N = 3.
inline constexpr std::array kImpairedKeyspaces = {"default", "lww", "locks"};

// Two of four seeds play the first situation below, and one plays each of the others.
Report PlayImpaired(const Options& options);

// One node is impaired in a random way. After a bounded time, every call through another node must succeed.
void PlayCallsBesideImpairedNode(CalmCluster& cluster);
// One disk is full or hung, and another node restarts or loses its store. Calls must recover.
void PlayTwoFaults(CalmCluster& cluster);
// One disk is full, while clients go on putting values that expire. All nodes must erase them.
void PlayExpiryBesideFullDisk(CalmCluster& cluster);

}  // namespace gyre::sim
