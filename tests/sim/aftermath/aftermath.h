// Simulations that judge what one fault leaves behind. Among the faults of a storm, a large vector or a
// repeated hint has many honest causes. So each of these plays one situation on a calm cluster.
#pragma once

#include <string>
#include <vector>

#include "tests/sim/simulation.h"
#include "tests/sim/world/calm_cluster.h"

namespace gyre::sim {

// The seeds take turns among the four situations below.
Report PlayAftermath(const Options& options);

// The cluster has the keyspaces "default" (siblings), "lww" and "locks" with N up to 3, and "single", where
// the last write wins and N is 1.
void PlayClockStep(CalmCluster& cluster);
void PlayRestore(CalmCluster& cluster);
void PlaySlowLink(CalmCluster& cluster);
void PlayFormerFallback(CalmCluster& cluster);  // REQUIRES: five nodes.

// What all replicas together hold. A get that fails is a violation.
GetResult GetFromAll(CalmCluster& cluster, const std::string& keyspace, const std::string& key);
// The value with the highest timestamp, or "nothing".
std::string LatestOf(const GetResult& got);
// Whether the message would store or repair a record that holds `text`.
bool Replicates(const Message& message, std::string_view text);

}  // namespace gyre::sim
