// A step of the clocks, a restore and a slow link leave nothing behind.
#include <gtest/gtest.h>

#include "tests/sim/simulation.h"

namespace gyre::sim {
namespace {

TEST(AftermathSim, TheFirstSeeds) {
  Batch batch;
  for (uint64_t seed = 1; seed <= 300; ++seed)
    batch.Run({.seed = seed, .kind = SimulationKind::kAftermath}, seed <= 3);
  EXPECT_EQ(batch.failed, std::vector<uint64_t>());
  EXPECT_EQ(batch.Emptiness(), "");
}

}  // namespace
}  // namespace gyre::sim
