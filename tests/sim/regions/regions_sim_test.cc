// Under all faults and plans, each region reads what its group has acknowledged, and all converge.
#include <gtest/gtest.h>

#include "tests/sim/simulation.h"

namespace gyre::sim {
namespace {

Batch PlayWithRegions(Options options, uint64_t seeds) {
  Batch batch;
  options.regions = true;
  for (options.seed = 1; options.seed <= seeds; ++options.seed) batch.Run(options, options.seed == 2);
  EXPECT_EQ(batch.failed, std::vector<uint64_t>());
  return batch;
}

TEST(RegionsSim, InStorms) { EXPECT_EQ(PlayWithRegions({}, 20).Emptiness(), ""); }
TEST(RegionsSim, InRecoveries) { PlayWithRegions({.kind = SimulationKind::kRecoveries}, 10); }

TEST(RegionsSim, WithWatchersAndSets) {
  const Batch batch = PlayWithRegions({.watchers = true, .sets = true}, 3);
  for (const Count judged : {Count::kWatchedKeys, Count::kMembersPresent, Count::kMembersAbsent})
    EXPECT_GT(batch.counts[static_cast<size_t>(judged)], 20u);
}

}  // namespace
}  // namespace gyre::sim
