// A step of the clocks, a restore, a slow link and a removal of dead nodes leave nothing behind.
#include <gtest/gtest.h>

#include "tests/sim/simulation.h"

namespace gyre::sim {
namespace {

TEST(AftermathSim, TheFirstSeeds) {
  Batch batch;
  for (uint64_t seed = 1; seed <= 400; ++seed)
    batch.Run({.seed = seed, .kind = SimulationKind::kAftermath}, seed <= 4);
  EXPECT_EQ(batch.failed, std::vector<uint64_t>());
  EXPECT_EQ(batch.Emptiness(), "");
}

}  // namespace
}  // namespace gyre::sim
