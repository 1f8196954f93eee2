// A node is believed again whatever its clock says and whatever became of its store, but not beside another
// process of itself.
#include <gtest/gtest.h>

#include "server/core/membership/lifecycle/twin.h"
#include "tests/server/core/membership/moving_cluster.h"

namespace gyre {
namespace {

constexpr int64_t kHourMs = 3'600'000;
constexpr int64_t kTenYearsMs = 10 * 365 * 24 * kHourMs;
constexpr Duration kAfterItIsGone = Twin::kGoneAfter + Seconds(4);

struct TwinTest : testing::Test {
  // All others hear of node `i`, as it is now, and it answers clients.
  bool IsBelieved(int i) {
    const NodeInfoValue& self = cluster[i].known().at(IdOf(i));
    return cluster[i].layouts().view != nullptr && cluster[i].layouts().confirmed &&
           cluster.AtAll([&](const Membership& other) {
             return other.known().at(IdOf(i)).generation == self.generation &&
                    other.known().at(IdOf(i)).peer_address == self.peer_address &&
                    !other.detector().Suspects(IdOf(i));
           });
  }
  void ExpectBelievedAfterAStart(int i) {
    cluster.Start(i);
    EXPECT_TRUE(cluster.RunUntil(kAfterItIsGone, [&] { return IsBelieved(i); }));
    cluster.Run(Seconds(20));
    EXPECT_TRUE(IsBelieved(i));
  }

  Moving cluster{0};
};

TEST_F(TwinTest, AClockThatWasSetBackAndALostStore) {
  cluster.LoseStore(2);
  cluster.node(2).clock_ms = -kHourMs;
  ExpectBelievedAfterAStart(2);
  EXPECT_EQ(cluster.node(2).begun_anew, 1);
}

TEST_F(TwinTest, AClockThatWasYearsAheadAndALostStore) {
  cluster.Crash(2);
  cluster.node(2).clock_ms = kTenYearsMs;
  ExpectBelievedAfterAStart(2);
  EXPECT_EQ(cluster.node(2).begun_anew, 0);
  cluster.LoseStore(2);
  cluster.node(2).clock_ms = 0;
  cluster.Move(2, "elsewhere");  // where nobody looks for it
  ExpectBelievedAfterAStart(2);
  EXPECT_EQ(cluster.node(2).begun_anew, 1);
}

TEST_F(TwinTest, AStoreFromACopyThatKnowsNothingOfALaterLife) {
  cluster.Crash(2);
  const auto copy = cluster.node(2).disk;
  cluster.node(2).clock_ms = kHourMs;
  ExpectBelievedAfterAStart(2);
  cluster.Crash(2);
  cluster.node(2).disk = copy;
  cluster.node(2).clock_ms = 0;
  ExpectBelievedAfterAStart(2);
  EXPECT_EQ(cluster.node(2).begun_anew, 1) << "it fills what it confirmed in the life that it forgot";
}

TEST_F(TwinTest, ACloneIsBelievedWhileItRunsAndTheOriginalAfterwards) {
  const int clone = cluster.Add(3, {"a0"});
  cluster.node(clone).config.self.id = IdOf(2);
  cluster.node(clone).disk = cluster.node(2).disk;
  cluster.Start(clone);
  ASSERT_TRUE(cluster.RunUntil(Seconds(1), [&] { return !cluster[2].layouts().confirmed; }));
  EXPECT_EQ(cluster.LogLinesWith(2, "stop one of them"), 1);
  for (int i = 0; i < 300; ++i) {
    cluster.Run(Millis(100));
    ASSERT_FALSE(cluster[2].layouts().confirmed);
    ASSERT_TRUE(cluster[clone].layouts().confirmed || i < 10);
  }
  EXPECT_EQ(cluster.node(2).begun_anew, 0);
  cluster.Crash(clone);
  EXPECT_TRUE(cluster.RunUntil(kAfterItIsGone, [&] { return IsBelieved(2); }));
  EXPECT_EQ(cluster.node(2).begun_anew, 1);
}

// Only what is said counts: a node that hears of nobody may be cut off from its twin.
TEST(Twin, SilenceIsSomethingThatAPeerTells) {
  Twin twin;
  EXPECT_FALSE(twin.known());
  EXPECT_FALSE(twin.Heard(Instant(Seconds(1)), 9, 1));
  EXPECT_TRUE(twin.known());
  EXPECT_FALSE(twin.Heard(Instant(Seconds(20)), 9, 2)) << "it lives";
  EXPECT_FALSE(twin.Heard(Instant(Seconds(24)), 9, 1)) << "old news";
  EXPECT_TRUE(twin.Heard(Instant(Seconds(25)), 9, 2));
  EXPECT_FALSE(twin.Heard(Instant(Seconds(26)), 10, 0)) << "another one";
}

}  // namespace
}  // namespace gyre
