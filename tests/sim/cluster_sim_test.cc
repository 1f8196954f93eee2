// Whatever goes wrong in a cluster, its promises hold: two hundred simulations, and first those that ever
// failed.
#include <fstream>
#include <gtest/gtest.h>
#include <sstream>
#include <string>
#include <vector>

#include "tests/sim/campaign.h"
#include "tests/sim/simulation.h"
#include "tests/sim/world/weather.h"

namespace gyre::sim {
namespace {

// Lines of "SEED EDITION [losses] [regions]", with comments after '#'.
std::vector<Options> Regressions() {
  std::vector<Options> all;
  std::ifstream file(GYRE_SOURCE_DIR "/tests/sim/regressions.txt");
  EXPECT_TRUE(file.is_open());
  for (std::string line; std::getline(file, line);) {
    std::istringstream words(line.substr(0, line.find('#')));
    Options options;
    int edition = 0;
    if (!(words >> options.seed >> edition)) continue;
    options.edition = static_cast<Edition>(edition);
    for (std::string flag; words >> flag;) {
      options.losses |= flag == "losses";
      options.regions |= flag == "regions";
    }
    all.push_back(options);
  }
  return all;
}

TEST(ClusterSim, SeedsThatEverFailed) {
  Batch batch;
  for (const Options& options : Regressions()) batch.Run(options, true);
  EXPECT_EQ(batch.failed, std::vector<uint64_t>());
}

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
