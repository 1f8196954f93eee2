// Calls get past one impaired node, and values expire beside a full disk.
#include <gtest/gtest.h>

#include "tests/sim/simulation.h"

namespace gyre::sim {
namespace {

TEST(ImpairedSim, TheFirstSeeds) {
  Batch batch;
  for (uint64_t seed = 1; seed <= 100; ++seed)
    batch.Run({.seed = seed, .kind = SimulationKind::kImpaired}, seed <= 4);
  EXPECT_EQ(batch.failed, std::vector<uint64_t>());
  EXPECT_EQ(batch.Emptiness(), "");
}

}  // namespace
}  // namespace gyre::sim
