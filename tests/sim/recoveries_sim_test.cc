// No recovery erases a last copy or revives a deleted value, whatever strikes meanwhile.
#include <cstdio>
#include <gtest/gtest.h>

#include "tests/sim/simulation.h"

namespace gyre::sim {
namespace {

TEST(RecoveriesSim, TheFirstSeeds) {
  Batch batch;
  for (uint64_t seed = 1; seed <= 150; ++seed)
    batch.Run({.seed = seed, .kind = SimulationKind::kRecoveries}, seed % 75 == 0);
  std::printf("%s\n", batch.Summary().c_str());
  EXPECT_EQ(batch.failed, std::vector<uint64_t>());
  EXPECT_EQ(batch.Emptiness(), "");
}

TEST(RecoveriesSim, WithPagesOfPuts) {
  Batch batch;
  for (uint64_t seed = 1; seed <= 30; ++seed)
    batch.Run({.seed = seed, .kind = SimulationKind::kPutPages}, seed == 30);
  EXPECT_EQ(batch.failed, std::vector<uint64_t>());
}

TEST(RecoveriesSim, AmongMembersThatAreNoNeighbours) {
  Batch batch;
  for (uint64_t seed = 1; seed <= 6; ++seed)
    batch.Run({.seed = seed, .nodes = 9, .kind = SimulationKind::kRecoveries}, false);
  EXPECT_EQ(batch.failed, std::vector<uint64_t>());
}

}  // namespace
}  // namespace gyre::sim
