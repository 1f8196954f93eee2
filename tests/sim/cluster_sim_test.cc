// Whatever goes wrong in a cluster, its promises hold: two hundred simulations.
#include <gtest/gtest.h>
#include <string>
#include <vector>

#include "tests/sim/campaign.h"
#include "tests/sim/simulation.h"
#include "tests/sim/world/weather.h"

namespace gyre::sim {
namespace {

TEST(ClusterSim, WithoutAnyKindOfFaultNoneHappens) {
  std::vector<std::string> all;
  for (const FaultKind& kind : kFaultKinds) all.emplace_back(kind.name);
  for (const uint64_t seed : {1, 2, 3}) {
    const Report report = Simulate({.seed = seed, .without = all, .until = Seconds(5)});
    EXPECT_EQ(report.violations, std::vector<std::string>());
    EXPECT_EQ(report.faults, Seconds(5));
    Batch batch;
    batch.counts = report.counts;
    EXPECT_EQ(batch.Faults(), 0u);
    EXPECT_GT(report.counts[static_cast<size_t>(Count::kOk)], 50u);
    EXPECT_EQ(report.counts[static_cast<size_t>(Count::kUnknown)], 0u);
  }
}

TEST(ClusterSim, TheFirstSeeds) {
  const Batch batch = sim::Run({.first = 1, .last = 200}, /*threads=*/2);
  std::printf("%s\n", batch.Summary().c_str());
  EXPECT_EQ(batch.failed, std::vector<uint64_t>());
  EXPECT_EQ(batch.Emptiness(), "");
}

}  // namespace
}  // namespace gyre::sim
