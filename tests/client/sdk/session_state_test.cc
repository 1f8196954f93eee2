// The state machine of a session, on a fake clock.
#include "client/sdk/transport/failover/session_state.h"

#include <gtest/gtest.h>

namespace gyre {
namespace {

using namespace std::chrono_literals;

struct SessionStateTest : testing::Test {
  void Open() {
    ASSERT_TRUE(session.BeginProbe(now));
    ASSERT_TRUE(session.ProbeSucceeded());
    ASSERT_FALSE(session.is_open());
    session.StreamStarted();
    ASSERT_TRUE(session.is_open());
  }

  TimePoint now{1h};
  SessionState session{/*connect_timeout=*/1s};
};

TEST_F(SessionStateTest, ATimeoutSuspendsAStreamWithOtherCallsUntilAProbeSucceeds) {
  Open();
  EXPECT_FALSE(session.BeginProbe(now));
  EXPECT_FALSE(session.CallUnanswered(now, /*keep_stream=*/true));
  EXPECT_FALSE(session.is_open());
  EXPECT_TRUE(session.BeginProbe(now));
  EXPECT_FALSE(session.ProbeSucceeded()) << "the old stream resumes";
  EXPECT_TRUE(session.is_open());
}

TEST_F(SessionStateTest, ACancelledStreamNeverResumes) {
  Open();
  ASSERT_FALSE(session.CallUnanswered(now, /*keep_stream=*/true));
  ASSERT_TRUE(session.BeginProbe(now));
  EXPECT_TRUE(session.CallUnanswered(now, /*keep_stream=*/false));
  EXPECT_FALSE(session.ProbeSucceeded());
  EXPECT_FALSE(session.is_open());
  session.StreamBroken();
  Open();
}

TEST_F(SessionStateTest, AProbeOutlivesASuspendedStream) {
  Open();
  ASSERT_FALSE(session.CallUnanswered(now, /*keep_stream=*/true));
  ASSERT_TRUE(session.BeginProbe(now));
  session.StreamBroken();
  EXPECT_FALSE(session.BeginProbe(now));
  EXPECT_TRUE(session.ProbeSucceeded());
}

TEST_F(SessionStateTest, AStreamIsCancelledAfterTenSecondsOfTimeoutsWithoutAReply) {
  Open();
  EXPECT_FALSE(session.CallUnanswered(now, /*keep_stream=*/true));
  session.StreamAnswered();
  EXPECT_FALSE(session.CallUnanswered(now + 10s, /*keep_stream=*/true));
  EXPECT_FALSE(session.CallUnanswered(now + 19s, /*keep_stream=*/true));
  EXPECT_TRUE(session.CallUnanswered(now + 20s, /*keep_stream=*/true));
}

TEST_F(SessionStateTest, TheBackoffDoublesUpToASecond) {
  const absl::Status refused = absl::UnavailableError("refused");
  for (const auto backoff : {50ms, 100ms, 200ms, 400ms, 800ms, 1000ms, 1000ms}) {
    ASSERT_TRUE(session.BeginProbe(now));
    session.ProbeFailed(now, refused, /*random=*/0);
    now += backoff;
    EXPECT_EQ(session.CheckBackoff(now - 1ms), refused);
    EXPECT_EQ(session.CheckBackoff(now), absl::OkStatus());
  }
}

TEST_F(SessionStateTest, AQueuedCallWaitsForAQuarterOfTheShorterTimeout) {
  EXPECT_EQ(session.MoveAt(5s), TimePoint::max());
  ASSERT_TRUE(session.BeginProbe(now));
  EXPECT_EQ(session.MoveAt(300ms), now + 75ms);
  EXPECT_EQ(session.MoveAt(5s), now + 250ms);
  EXPECT_EQ(session.ConnectOthersAt(300ms), now + 75ms);
  EXPECT_EQ(session.ConnectOthersAt(5s), now + 1250ms);
}

TEST_F(SessionStateTest, NoCallWaitsForASilentNodeUntilItHasAnsweredAgain) {
  ASSERT_TRUE(session.BeginProbe(now));
  session.ProbeFailed(now, absl::DeadlineExceededError("silent"), /*random=*/0);
  ASSERT_TRUE(session.BeginProbe(now));
  EXPECT_EQ(session.MoveAt(5s), now);
  ASSERT_TRUE(session.ProbeSucceeded());
  session.StreamBroken();
  ASSERT_TRUE(session.BeginProbe(now));
  EXPECT_EQ(session.MoveAt(5s), now + 250ms);
}

TEST_F(SessionStateTest, NothingBeginsAfterClose) {
  ASSERT_TRUE(session.BeginProbe(now));
  session.Close();
  EXPECT_FALSE(session.ProbeSucceeded());
  EXPECT_FALSE(session.BeginProbe(now));
}

}  // namespace
}  // namespace gyre
