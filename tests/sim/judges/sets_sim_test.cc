// Under all faults, a member is present exactly if it has an add that no remove has seen.
#include <gtest/gtest.h>

#include "tests/sim/simulation.h"

namespace gyre::sim {
namespace {

TEST(SetsSim, InStorms) {
  Batch batch;
  for (const uint64_t seed : {2u, 3u, 149u, 254u}) batch.Run({.seed = seed, .sets = true}, seed == 2);
  EXPECT_EQ(batch.failed, std::vector<uint64_t>());
  for (const Count judged : {Count::kMembersPresent, Count::kMembersAbsent})
    EXPECT_GT(batch.counts[static_cast<size_t>(judged)], 50u);
}

}  // namespace
}  // namespace gyre::sim
