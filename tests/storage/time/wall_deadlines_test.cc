// Deadlines of the wall clock keep their distance when that clock is stepped.
#include "storage/time/wall_deadlines.h"

#include <gtest/gtest.h>

namespace gyre {
namespace {

using namespace std::chrono_literals;

class WallDeadlinesTest : public testing::Test {
 protected:
  WallDeadlinesTest() { EXPECT_EQ(deadlines_.ToSteady(12h + 5s, 12h, 100s), 105s); }
  WallDeadlines deadlines_;
};

TEST_F(WallDeadlinesTest, AWaitAfterAStepLastsAsLongAsAsked) {
  EXPECT_EQ(deadlines_.ToSteady(11h + 7s, 11h + 5s, 105s), 107s);
  EXPECT_EQ(deadlines_.ToSteady(13h + 9s, 13h + 7s, 107s), 109s);
}

TEST_F(WallDeadlinesTest, AStepBackJustAfterTheCallerReadTheClockAddsNothing) {
  EXPECT_EQ(deadlines_.ToSteady(12h + 7s, 11h + 5s, 105s), 107s);
  EXPECT_EQ(deadlines_.ToSteady(12h + 7s, 11h + 6s, 106s), 107s) << "repeated after a signal";
}

TEST_F(WallDeadlinesTest, ADeadlineInThePastIsNow) { EXPECT_EQ(deadlines_.ToSteady(1h, 12h, 100s), 100s); }

}  // namespace
}  // namespace gyre
