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

// In these, a full disk cannot store the layout that the loss of another store causes.
TEST(ImpairedSim, ANodeGetsItsVoteBesideAWitnessWithAnOlderLayout) {
  Batch batch;
  for (const uint64_t seed : {206u, 486u})
    batch.Run({.seed = seed, .kind = SimulationKind::kImpaired}, false);
  EXPECT_EQ(batch.failed, std::vector<uint64_t>());
}

}  // namespace
}  // namespace gyre::sim
