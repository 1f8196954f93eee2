// When a late request counts as lost, and how the window follows the answers.
#include "server/core/message/links.h"

#include <gtest/gtest.h>

#include "tests/server/core/turns.h"

namespace gyre {
namespace {

struct LinksTest : testing::Test {
  Links links;
  Outbox out;

  bool IsLostAt(int64_t second, int64_t sent_at = 1) {
    return links.IsLost(Instant(Seconds(second)), kB, Instant(Seconds(sent_at)), out);
  }
  void AnswerAt(int64_t second, size_t probe) {
    links.ProbeAnswered(Instant(Seconds(second)), kB, out.sends.at(probe).message.op);
  }
};

TEST_F(LinksTest, TheSecondProbeMustLeaveAfterTheAnswerToTheFirst) {
  EXPECT_FALSE(IsLostAt(6));
  EXPECT_FALSE(IsLostAt(20));
  AnswerAt(30, 0);
  AnswerAt(30, 1);
  EXPECT_FALSE(IsLostAt(31));
  AnswerAt(32, 2);
  EXPECT_TRUE(IsLostAt(32));
  EXPECT_FALSE(IsLostAt(32, /*sent_at=*/7));
}

TEST_F(LinksTest, RequestsShareAProbeAndSilenceHasAnEnd) {
  EXPECT_FALSE(IsLostAt(120));
  EXPECT_FALSE(IsLostAt(120, /*sent_at=*/2));
  EXPECT_EQ(out.sends.size(), 1u);
  EXPECT_TRUE(IsLostAt(121));
}

TEST_F(LinksTest, TheWindowFollowsTheAnswersWithinItsBounds) {
  links.Answered(kB, Links::kWindowFirst, Seconds(2));
  EXPECT_EQ(links.Window(kB), Links::kWindowFirst / 2);
  for (int i = 0; i < 9; ++i) links.Answered(kB, Links::kWindowMax, Seconds(2));
  EXPECT_EQ(links.Window(kB), Links::kWindowMin);
  for (int i = 0; i < 9; ++i) links.Answered(kB, links.Window(kB), Millis(100));
  EXPECT_EQ(links.Window(kB), Links::kWindowMax);
  EXPECT_EQ(links.Window(kC), Links::kWindowFirst);
}

}  // namespace
}  // namespace gyre
