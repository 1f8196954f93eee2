// Which versions hold a feature back.
#include "ring/features.h"

#include <gtest/gtest.h>

namespace gyre {
namespace {

TEST(Features, VersionsAreComparedAsNumbers) {
  EXPECT_EQ(LevelOf("0.3.17"), 3u);
  EXPECT_EQ(LevelOf("0.10.0-rc1"), 10u);
  EXPECT_EQ(LevelOf("1.2"), 1002u);
  EXPECT_EQ(FirstVersionAt(1002), "1.2.0");
  for (const char* none : {"", "1", "1.", ".3", "v0.3.0", "0.-3", "0.1000", "99999999999.3"})
    EXPECT_EQ(LevelOf(none), 0u) << none;
}

TEST(Features, OnlyAVersionThatIsKnownCanBeTooOld) {
  EXPECT_TRUE(Predates(feature::kServing, "0.7.9"));
  EXPECT_FALSE(Predates(feature::kServing, "0.8.0"));
  EXPECT_FALSE(Predates(feature::kServing, ""));
}

TEST(Features, AnErrorNamesTheMemberAndTheWayOut) {
  EXPECT_EQ(WhyHeldBack(feature::kServing, "A", "0.1.0"),
            "this release of Gyre needs version 0.8.0 on every member, but A runs 0.1.0; "
            "nothing was changed. Upgrade all nodes by one release at a time");
}

}  // namespace
}  // namespace gyre
