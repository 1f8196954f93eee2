// Under all faults, each watcher's copy comes to equal a scan.
#include <gtest/gtest.h>

#include "tests/sim/simulation.h"

namespace gyre::sim {
namespace {

void PlayWithWatchers(SimulationKind kind, uint64_t seeds) {
  Batch batch;
  for (uint64_t seed = 1; seed <= seeds; ++seed)
    batch.Run({.seed = seed, .kind = kind, .watchers = true}, seed == 2);
  EXPECT_EQ(batch.failed, std::vector<uint64_t>());
  EXPECT_GT(batch.counts[static_cast<size_t>(Count::kWatchedKeys)], 50 * seeds);
}

TEST(WatchSim, InStorms) { PlayWithWatchers(SimulationKind::kStorm, 3); }
TEST(WatchSim, InRecoveries) { PlayWithWatchers(SimulationKind::kRecoveries, 3); }

}  // namespace
}  // namespace gyre::sim
