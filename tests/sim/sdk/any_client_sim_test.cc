// No late attempt undoes a write, and one hung node delays no call for long, whatever the client's timeout
// and clock.
#include <gtest/gtest.h>

#include "tests/sim/simulation.h"

namespace gyre::sim {
namespace {

TEST(AnyClientSim, TheFirstSeeds) {
  Batch batch;
  for (uint64_t seed = 1; seed <= 40; ++seed)
    batch.Run({.seed = seed, .kind = SimulationKind::kAnyClient}, seed <= 2);
  EXPECT_EQ(batch.failed, std::vector<uint64_t>());
  EXPECT_EQ(batch.Emptiness(), "");
}

}  // namespace
}  // namespace gyre::sim
