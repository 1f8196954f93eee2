// Under all faults, each watcher's copy comes to equal a scan.
#include <gtest/gtest.h>

#include "tests/sim/simulation.h"

namespace gyre::sim {
namespace {

void PlayWithWatchers(Edition edition, uint64_t seeds) {
  Batch batch;
  for (uint64_t seed = 1; seed <= seeds; ++seed)
    batch.Run({.seed = seed, .edition = edition, .watchers = true}, seed == 2);
  EXPECT_EQ(batch.failed, std::vector<uint64_t>());
  EXPECT_GT(batch.counts[static_cast<size_t>(Count::kWatchedKeys)], 50 * seeds);
}

TEST(WatchSim, InStorms) { PlayWithWatchers(Edition::kLosses, 3); }
TEST(WatchSim, InRecoveries) { PlayWithWatchers(Edition::kRecoveries, 3); }

// N is 2. One replica has silently lost a row. The other refills, shows the row to a watcher, and drops it.
// These seeds need not reach that order any more. change_feed_test.cc forces it.
TEST(WatchSim, AValueThatIsVettedAwayIsTold) {
  for (const uint64_t seed : {110u, 339u}) {
    EXPECT_EQ(Simulate({.seed = seed, .edition = Edition::kRecoveries, .watchers = true}).violations,
              std::vector<std::string>());
  }
}

// One member is left, beside three nodes that wait to be added.
TEST(WatchSim, TheWarningEndsOnceOnlyMembersAreAsked) {
  EXPECT_EQ(Simulate({.seed = 84, .edition = Edition::kRecoveries, .watchers = true}).violations,
            std::vector<std::string>());
}

// No majority of the clocks agrees, and the operator corrects all of them at once.
TEST(WatchSim, LocksWorkAgainAfterSplitClocksAreCorrected) {
  EXPECT_EQ(Simulate({.seed = 494, .watchers = true}).violations, std::vector<std::string>());
}

// A crash takes the first attempt of a put. Its retry, and the put that replaces it, get lower timestamps.
TEST(WatchSim, ALaterPutReplacesARetryWhoseFirstAttemptWasLost) {
  EXPECT_EQ(Simulate({.seed = 293, .watchers = true}).violations, std::vector<std::string>());
}

}  // namespace
}  // namespace gyre::sim
