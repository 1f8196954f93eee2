// A region's lag lasts until the region is known to have everything.
#include "server/observe/region_lag.h"

#include <gtest/gtest.h>

namespace gyre {
namespace {

TEST(RegionLag, CountsFromTheLastMomentWithoutABacklog) {
  RegionLag lag;
  EXPECT_EQ(lag.Observe({.now_ms = 1000}), 0U);
  EXPECT_EQ(lag.Observe({.now_ms = 9000, .owed = true, .stable_cut_ms = 500}), 8000U);
  EXPECT_EQ(lag.Observe({.now_ms = 9500, .stable_cut_ms = 500}), 0U);
}

TEST(RegionLag, IsAtMostTheAgeOfTheStableCut) {
  RegionLag lag;
  lag.Observe({.now_ms = 1000});
  EXPECT_EQ(lag.Observe({.now_ms = 9000, .owed = true, .stable_cut_ms = 7000}), 2000U);
  EXPECT_EQ(lag.Observe({.now_ms = 9500, .owed = true, .stable_cut_ms = 60'000}), 0U);
}

TEST(RegionLag, AfterALostSenderItEndsOnlyByTheStableCut) {
  RegionLag lag;
  lag.Observe({.now_ms = 1000});
  EXPECT_EQ(lag.Observe({.now_ms = 3000, .stable_cut_ms = 900, .senders_lost = 1}), 2000U);
  EXPECT_EQ(lag.Observe({.now_ms = 4000, .stable_cut_ms = 3000, .senders_lost = 1}), 0U);
}

TEST(RegionLag, OutlastsARestart) {
  RegionLag lag;
  EXPECT_EQ(lag.Observe({.now_ms = 9000, .owed = true}), 0U);
  EXPECT_EQ(lag.Observe({.now_ms = 9500, .owed = true}), 500U);
  EXPECT_EQ(lag.Observe({.now_ms = 10'000, .owed = true, .stable_cut_ms = 1000}), 9000U);
}

TEST(RegionLag, AfterRefusedHintsItEndsOnlyByTheStableCut) {
  RegionLag lag;
  lag.Observe({.now_ms = 1000});
  lag.Observe({.now_ms = 2000, .owed = true, .hints_refused = 5});
  EXPECT_EQ(lag.Observe({.now_ms = 3000, .stable_cut_ms = 900, .hints_refused = 5}), 2000U);
  EXPECT_EQ(lag.Observe({.now_ms = 4000, .stable_cut_ms = 2000, .hints_refused = 5}), 0U);
  EXPECT_EQ(lag.Observe({.now_ms = 5000, .stable_cut_ms = 2000, .hints_refused = 9}), 0U)
      << "those were for others";
}

}  // namespace
}  // namespace gyre
