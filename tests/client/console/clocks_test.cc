// What the status says of wrong clocks, and of time that is stalled or not verified.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "tests/client/console/made_up_cluster.h"

namespace gyre {
namespace {

TEST(HealthOfClocks, StalledTimeIsAProblemOnceThereCanBeLocks) {
  MadeUpCluster cluster(3);
  cluster.Lasts(2, "cut_ahead", 1000);
  EXPECT_EQ(cluster.Judge().findings.at(0).kind, "time-stalled");
  EXPECT_EQ(cluster.Judge().verdict, "healthy");
  cluster.AddKeyspace("locks", 3).set_conflict("linearizable");
  EXPECT_EQ(cluster.Judge().verdict, "degraded");
}

TEST(HealthOfClocks, AnUnverifiedClockIsAProblemUnlessTheNodeHasJustStarted) {
  MadeUpCluster cluster(3);
  cluster.AddKeyspace("locks", 3).set_conflict("linearizable");
  cluster.SetMetric(2, "gyre_clock_is_unverified", 1);
  cluster.Lasts(2, "clock_unverified", 1000);
  EXPECT_EQ(cluster.Judge().verdict, "healthy");
  cluster.Lasts(2, "clock_unverified", 3000);
  EXPECT_EQ(cluster.Judge().verdict, "degraded");
  EXPECT_EQ(cluster.Judge().findings.at(0).kind, "clock-unverified");
}

TEST(HealthOfClocks, OnlyAMajorityCallsAClockWrong) {
  MadeUpCluster cluster(4);
  cluster.Lasts(1, "clock_off", 1000);
  EXPECT_THAT(cluster.Judge().findings.at(0).title, testing::EndsWith("has a wrong clock"));
  cluster.Lasts(2, "clock_off", 1000);
  EXPECT_EQ(cluster.Judge().findings.at(0).title, "4 nodes disagree on the time");
  EXPECT_THAT(cluster.Judge().findings.at(0).cause, testing::EndsWith("it is unknown which are wrong."));
}

}  // namespace
}  // namespace gyre
