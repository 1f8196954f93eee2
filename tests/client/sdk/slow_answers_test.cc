// When slow answers eject a node, and when they do not.
#include "client/sdk/transport/failover/slow_answers.h"

#include <gtest/gtest.h>

namespace gyre {
namespace {

using namespace std::chrono_literals;

struct SlowAnswersTest : testing::Test {
  SlowAnswersTest() { health.OnTopology(3, {}); }

  void Answer(SlowAnswers& node, TimePoint::duration latency, TimePoint::duration after = 100ms) {
    now += after;
    node.Answered(latency);
    node.BatchAnswered(now);
  }
  // Returns how many answers it took, or 0 if a hundred did not suffice.
  int AnswersUntilAIsEjected(TimePoint::duration latency, TimePoint::duration every = 100ms) {
    for (int answers = 1; answers <= 100; ++answers) {
      Answer(a, latency, every);
      if (IsEjected(0)) return answers;
    }
    return 0;
  }
  bool IsEjected(PeerId node) { return health.IsEjected(node, Access::kWrite, now); }

  TimePoint now = TimePoint() + 1h;
  UsualLatency usual;
  NodeHealth health;
  SlowAnswers a{0, Access::kWrite, usual, health};
  SlowAnswers b{1, Access::kWrite, usual, health};
};

TEST_F(SlowAnswersTest, ASecondOfSlowAnswersEjects) { EXPECT_EQ(AnswersUntilAIsEjected(51ms), 11); }

TEST_F(SlowAnswersTest, AtOneCallASecondThreeAnswersSuffice) {
  EXPECT_EQ(AnswersUntilAIsEjected(200ms, 1s), 3);
}

TEST_F(SlowAnswersTest, FiftyMillisecondsAreNeverSlow) { EXPECT_EQ(AnswersUntilAIsEjected(50ms), 0); }

TEST_F(SlowAnswersTest, NorIsLessThanTenTimesTheUsualLatency) {
  for (int i = 0; i < 100; ++i) Answer(b, 20ms);
  EXPECT_EQ(AnswersUntilAIsEjected(190ms), 0);
}

TEST_F(SlowAnswersTest, OccasionalStallsDoNotEject) {
  for (int i = 0; i < 100; ++i) {
    Answer(a, i % 4 < 2 ? 500ms : 1ms, 1s);
    ASSERT_FALSE(IsEjected(0)) << i;
  }
}

TEST_F(SlowAnswersTest, OnlyTheFastestAnswerOfABatchCounts) {
  for (int i = 0; i < 100; ++i) {
    a.Answered(1ms);
    Answer(a, 500ms);
  }
  EXPECT_FALSE(IsEjected(0));
}

TEST_F(SlowAnswersTest, TheNextNodeSetsTheBarForTheTrial) {
  ASSERT_EQ(AnswersUntilAIsEjected(200ms), 11);
  Answer(a, 200ms);
  Answer(b, 1ms);
  EXPECT_TRUE(usual.IsSlow(200ms));
}

TEST_F(SlowAnswersTest, ADistantClientLeavesOneNodeOnce) {
  ASSERT_EQ(AnswersUntilAIsEjected(200ms), 11);
  Answer(b, 200ms);
  EXPECT_FALSE(usual.IsSlow(200ms));
  health.Readmit(0, Access::kWrite, now);
  EXPECT_EQ(AnswersUntilAIsEjected(200ms), 0);
}

TEST_F(SlowAnswersTest, OverloadEjectsNobody) {
  for (int i = 0; i < 100; ++i) {
    Answer(i % 2 == 0 ? a : b, 200ms);
    ASSERT_FALSE(IsEjected(0) || IsEjected(1)) << i;
  }
}

TEST_F(SlowAnswersTest, TwoSlowNodesDoNotExcuseEachOtherBesideAFastOne) {
  SlowAnswers c{2, Access::kWrite, usual, health};
  for (int i = 0; i < 5; ++i) {
    Answer(a, 200ms);
    Answer(b, 200ms);
    Answer(c, 1ms);
  }
  EXPECT_TRUE(IsEjected(0));
}

}  // namespace
}  // namespace gyre
