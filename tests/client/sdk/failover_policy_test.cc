// When calls leave a node, on a fake clock.
#include "client/sdk/transport/failover/failover_policy.h"

#include <gtest/gtest.h>
#include <map>

namespace gyre {
namespace {

using namespace std::chrono_literals;
using std::chrono::milliseconds;

class FailoverPolicyTest : public testing::Test {
 protected:
  struct FakeCall final : ExchangeWithHistory {
    const Request& request() const override { return asked; }
    void Done(AttemptResult) override {}

    Request asked;
    Outstanding::Id id = 0;
    TimestampBounds bounds;
    int64_t left_at_ms = -1;
  };
  using CallPtr = std::shared_ptr<FakeCall>;
  static constexpr uint64_t kEpochMs = 1'000'000;

  int64_t NowMs() const { return now.time_since_epoch() / 1ms; }
  CallPtr Send(Request request, milliseconds timeout = 480ms, size_t bytes = 1) {
    const auto call = std::make_shared<FakeCall>();
    call->asked = std::move(request);
    return SendAgain(call, timeout, bytes);
  }
  CallPtr SendAgain(CallPtr call, milliseconds timeout, size_t bytes = 1) {
    const milliseconds attempt =
        std::holds_alternative<DeleteRequest>(call->asked) ? timeout : AttemptTimeoutOf(timeout);
    call->id = calls.Add({.exchange = call,
                          .options = {now + attempt, timeout},
                          .added_at = now,
                          .patience = attempt,
                          .last = now + timeout,
                          .bytes = bytes,
                          .history = &call->history()});
    conditions.cluster_ms = kEpochMs + static_cast<uint64_t>(NowMs());
    call->bounds = policy.Send(*calls.Find(call->id), 1, conditions, now);
    return call;
  }
  void Answer(const CallPtr& call) {
    policy.Answered(calls.Take(call->id), /*succeeded=*/true, now);
    policy.BatchAnswered(now);
    heard_at = now;
  }

  // In steps of a millisecond. It ticks only when the policy asks for that.
  void Run(milliseconds time) {
    for (const TimePoint end = now + time; now < end;) {
      now += 1ms;
      while (const auto event = events.extract(now)) event.mapped()();
      if (now < policy.next_tick()) continue;
      const FailoverPolicy::Decision decision = policy.Tick(now, heard_at);
      ASSERT_GT(policy.next_tick(), now);
      if (decision.action == HangDetector::Action::kPingNode) {
        ++pings;
        events.emplace(now + ping_takes, [this] { policy.PingAnswered(now); });
      } else if (decision.action == HangDetector::Action::kPingOthers) {
        events.emplace(now + others_take,
                       [this, episode = decision.episode] { policy.OtherNodeAnswered(now, episode); });
      }
      early += decision.failed_over.size();
      for (const auto& left : {decision.timed_out, decision.failed_over}) {
        for (const Outstanding::Entry& entry : left)
          static_cast<FakeCall&>(*entry.exchange).left_at_ms = NowMs();
      }
    }
  }
  // How many milliseconds an unanswered call stays.
  int64_t Stay(Request request, milliseconds timeout = 480ms, size_t bytes = 1) {
    const int64_t sent_ms = NowMs();
    const CallPtr call = Send(std::move(request), timeout, bytes);
    Run(timeout);
    return call->left_at_ms - sent_ms;
  }

  milliseconds ping_takes = 1h;
  milliseconds others_take = 1ms;
  WriteConditions conditions = {KeyspaceKind::kSiblings};
  TimePoint now;
  TimePoint heard_at;
  std::multimap<TimePoint, std::function<void()>> events;
  int pings = 0;
  size_t early = 0;
  Outstanding calls{std::make_shared<std::atomic<size_t>>(0)};
  ClientStatistics statistics;
  FailoverPolicy policy{0, calls, statistics};
};

// Two sixteenths of the timeout, the transfer rounded up, and twice the other node's answer.
constexpr int64_t kHungAfterMs = 30 + 30 + 1 + 2;

TEST_F(FailoverPolicyTest, APlainWriteLeavesAtOnceIfAMajorityOrdersIt) {
  for (const KeyspaceKind kind : {KeyspaceKind::kSiblings, KeyspaceKind::kLastWriteWins}) {
    conditions = {.keyspace = kind, .orders_writes = true, .n = 3, .w = Replicas::Quorum()};
    EXPECT_EQ(Stay(PutRequest{}), kHungAfterMs);
    EXPECT_EQ(Stay(DeleteRequest{}), kHungAfterMs);
    EXPECT_EQ(Stay(DeleteRequest{.w = Replicas::Count(2)}), kHungAfterMs);
    EXPECT_EQ(Stay(DeleteRequest{.w = Replicas::One()}), 160);
    conditions.local_quorums = true;
    EXPECT_EQ(Stay(PutRequest{}), 160);
    conditions.local_quorums = false;
    conditions.w = Replicas::Count(1);
    EXPECT_EQ(Stay(PutRequest{}), 160);
  }
}

TEST_F(FailoverPolicyTest, TheRetryOfAnOrderedWriteIsAboveTheLimitWithoutWaitingForIt) {
  conditions = {.keyspace = KeyspaceKind::kSiblings, .orders_writes = true, .w = Replicas::Quorum()};
  const CallPtr del = Send(DeleteRequest{}, 6s);
  calls.Take(del->id);
  del->history().NoteLost();
  EXPECT_EQ(del->history().retry_at(), now);
  EXPECT_EQ(SendAgain(del, 6s)->bounds, (TimestampBounds{kEpochMs + 250, kEpochMs + 500}));
  // A third attempt waits, or each would move the key further into the future.
  del->history().NoteLost();
  EXPECT_EQ(del->history().retry_at(), now + 250ms);
}

TEST_F(FailoverPolicyTest, WithoutOrderedWritesOnlyADeleteWithAContextLeavesAtOnce) {
  EXPECT_EQ(Stay(GetRequest{}), kHungAfterMs);
  EXPECT_EQ(Stay(DeleteRequest{.context = "seen"}), kHungAfterMs);
  EXPECT_EQ(Stay(PutRequest{.context = "seen"}), 160);
  EXPECT_EQ(Stay(PutRequest{}), 160);
  EXPECT_EQ(Stay(DeleteRequest{}, 6s), 6000);
}

TEST_F(FailoverPolicyTest, EveryLinearizableWriteLeavesAtOnce) {
  conditions.keyspace = KeyspaceKind::kLinearizable;
  EXPECT_EQ(Stay(PutRequest{}), kHungAfterMs);
  EXPECT_EQ(Stay(DeleteRequest{}), kHungAfterMs);
  EXPECT_EQ(Stay(PutRequest{}, 1min), 253);
}

TEST_F(FailoverPolicyTest, DuringAnUpgradeNoLastWriteWinsDeleteLeaves) {
  for (const KeyspaceKind kind : {KeyspaceKind::kLastWriteWins, KeyspaceKind::kUnknown}) {
    conditions = {kind};
    EXPECT_EQ(Stay(PutRequest{.context = "seen"}), 160);
    EXPECT_EQ(Stay(DeleteRequest{.context = "seen"}, 6s), 6000);
  }
}

TEST_F(FailoverPolicyTest, ATrialLeavesAfterAThirdOfItsTimeoutAndNeedsNoBudget) {
  ping_takes = 1ms;
  for (int i = 0; i < FailoverBudget::kInitialFailovers; ++i) ASSERT_TRUE(statistics.budget.Spend());
  statistics.health.Eject(0, Access::kRead, NodeHealth::Evidence::kServedElsewhere, now);
  const CallPtr other = Send(GetRequest{});
  const auto trial = std::make_shared<FakeCall>();
  trial->asked = GetRequest{};
  trial->history().is_trial = true;
  SendAgain(trial, 480ms);
  Run(480ms);
  EXPECT_EQ(trial->left_at_ms, 160);
  EXPECT_EQ(other->left_at_ms, 480);
}

TEST_F(FailoverPolicyTest, SlowGetsEjectTheNodeButSlowScansAndLargePutsDoNot) {
  statistics.health.OnTopology(3, {});
  const auto answer_slowly = [&](const Request& request, size_t bytes) {
    for (int i = 0; i < 7; ++i) {
      const CallPtr call = Send(request, 10s, bytes);
      now += 200ms;
      Answer(call);
    }
  };
  answer_slowly(ScanRequest{}, 1);
  answer_slowly(PutRequest{}, 200'000);
  EXPECT_TRUE(statistics.health.TakeChanges(now).empty());
  answer_slowly(GetRequest{}, 1);
  EXPECT_TRUE(statistics.health.IsEjected(0, Access::kRead, now));
  EXPECT_FALSE(statistics.health.IsEjected(0, Access::kWrite, now));
}

TEST_F(FailoverPolicyTest, ASuccessOfTheSameKindExcusesATimeout) {
  ping_takes = 1ms;
  const CallPtr get = Send(GetRequest{});
  const CallPtr put = Send(PutRequest{});
  Run(1ms);
  Answer(Send(GetRequest{}));
  Run(480ms);
  EXPECT_TRUE(get->history().is_excused);
  EXPECT_FALSE(put->history().is_excused);
}

TEST_F(FailoverPolicyTest, SoDoesAShortWait) {
  ping_takes = 1ms;
  const CallPtr hasty = Send(PutRequest{}, 40ms);
  const CallPtr patient = Send(PutRequest{}, 60ms);
  Run(60ms);
  EXPECT_TRUE(hasty->history().is_excused);
  EXPECT_FALSE(patient->history().is_excused);
}

TEST_F(FailoverPolicyTest, SoDoesATimeoutThatTheNodeReportsIfItsAnswersUsuallyTakeLonger) {
  const auto is_excused = [&](milliseconds timeout, milliseconds failed_after) {
    const CallPtr put = Send(PutRequest{}, timeout);
    now += failed_after;
    policy.Answered(calls.Take(put->id), /*succeeded=*/false, now);
    return put->history().is_excused;
  };
  statistics.write_latency.RaiseTo(200ms);
  EXPECT_TRUE(is_excused(150ms, 140ms));
  EXPECT_FALSE(is_excused(150ms, 1ms)) << "an error that comes at once is no timeout";
  EXPECT_FALSE(is_excused(500ms, 490ms));
}

TEST_F(FailoverPolicyTest, ANodeThatAnswersOnlyPingsGetsAThirdOfTheTimeout) {
  statistics.health.OnTopology(3, {});
  ping_takes = 1ms;
  EXPECT_EQ(Stay(GetRequest{}), 160);
  EXPECT_EQ(Stay(GetRequest{}, 6s), 2000);
  EXPECT_EQ(Stay(DeleteRequest{.context = "seen"}, 6s), 2000);
}

TEST_F(FailoverPolicyTest, ACallStaysWhileItsNodeAnswersOthers) {
  statistics.health.OnTopology(3, {});
  const CallPtr get = Send(GetRequest{});
  for (int i = 0; i < 10; ++i) {
    Run(25ms);
    Answer(Send(GetRequest{}));
  }
  Run(230ms);
  EXPECT_EQ(get->left_at_ms, 301);
}

TEST_F(FailoverPolicyTest, AfterATimeoutAtTheSecondNodeCallsStayWithTheirFirst) {
  statistics.health.OnTopology(3, {});
  ping_takes = 1ms;
  const CallPtr get = Send(GetRequest{});
  Run(160ms);
  SendAgain(get, 320ms);
  Run(320ms);
  EXPECT_EQ(Stay(GetRequest{}), 480);
}

TEST_F(FailoverPolicyTest, DistanceIsNoFailure) {
  statistics.health.OnTopology(3, {});
  ping_takes = others_take = 200ms;
  policy.ProbeAnswered(now, 500ms);
  EXPECT_EQ(Stay(GetRequest{}), 480);
}

TEST_F(FailoverPolicyTest, TheOnlyNodeIsNeverLeftEarly) {
  others_take = 1h;
  EXPECT_EQ(Stay(GetRequest{}), 480);
}

TEST_F(FailoverPolicyTest, AfterAPauseOfTheClientTheOrderOfTheAnswersDoesNotMatter) {
  ping_takes = 1600ms;
  others_take = 1460ms;
  EXPECT_EQ(Stay(GetRequest{}, 6s), 2000);
}

TEST_F(FailoverPolicyTest, ALargeValueGetsTimeForItsTransfer) {
  conditions.keyspace = KeyspaceKind::kLinearizable;
  EXPECT_EQ(Stay(PutRequest{}, 6s, 1'000'000), 1000);
}

TEST_F(FailoverPolicyTest, ButItDoesNotHoldUpShortCalls) {
  Send(PutRequest{}, 6s, 1'000'000);
  EXPECT_EQ(Stay(GetRequest{}), 122);
}

TEST_F(FailoverPolicyTest, SlowAnswersPostponeThePingAndWidenTheLimit) {
  ping_takes = 1ms;
  conditions.keyspace = KeyspaceKind::kLastWriteWins;
  for (int round = 0; round < 20; ++round) {
    pings = 0;
    const CallPtr put = Send(PutRequest{}, 6s);
    const CallPtr get = Send(GetRequest{}, 6s);
    Run(round < 19 ? 400ms : 399ms);
    if (round == 19) {
      EXPECT_EQ(put->bounds.limit_ms - conditions.cluster_ms, 800U);
    }
    Answer(put);
    Answer(get);
  }
  EXPECT_EQ(pings, 0);
}

TEST_F(FailoverPolicyTest, AShortCallDoesNotEndTheOthers) {
  const CallPtr put = Send(PutRequest{}, 6s);
  const CallPtr del = Send(DeleteRequest{}, 6s);
  Send(GetRequest{}, 100ms);
  Run(6s);
  EXPECT_EQ(put->left_at_ms, 2000);
  EXPECT_EQ(del->left_at_ms, 6000);
}

TEST_F(FailoverPolicyTest, AnAnswerEndsTheVerdict) {
  const CallPtr put = Send(PutRequest{});
  const CallPtr del = Send(DeleteRequest{});
  Run(100ms);
  ping_takes = 1ms;
  Answer(del);
  Run(1s);
  EXPECT_EQ(put->left_at_ms, 480);
}

TEST_F(FailoverPolicyTest, ACallLeavesEarlyOnce) {
  const CallPtr get = Send(GetRequest{});
  Run(100ms);
  SendAgain(get, 380ms);
  Run(1s);
  EXPECT_EQ(get->left_at_ms, 480);
}

TEST_F(FailoverPolicyTest, OnlyAnswersRefillTheBudget) {
  const auto failovers_of_a_burst = [&] {
    for (int i = 0; i < 2000; ++i) Send(GetRequest{});
    Run(1s);
    return std::exchange(early, 0);
  };
  EXPECT_EQ(failovers_of_a_burst(), 100U);
  EXPECT_EQ(failovers_of_a_burst(), 0U);
  for (int i = 0; i < 160; ++i) Answer(Send(GetRequest{}));
  EXPECT_EQ(failovers_of_a_burst(), 10U);
  for (int i = 0; i < 20'000; ++i) Answer(Send(GetRequest{}));
  EXPECT_EQ(failovers_of_a_burst(), 1000U);
}

TEST_F(FailoverPolicyTest, ARetryIsOrderedAfterTheLimitOfTheLostAttempt) {
  conditions.keyspace = KeyspaceKind::kLastWriteWins;
  const CallPtr put = Send(PutRequest{}, 6s);
  EXPECT_EQ(put->bounds, (TimestampBounds{0, kEpochMs + 250}));
  calls.Take(put->id);
  put->history().NoteLost();
  EXPECT_EQ(put->history().retry_at(), now + 250ms);
  Run(250ms);
  EXPECT_EQ(SendAgain(put, 5s)->bounds, (TimestampBounds{kEpochMs + 250, kEpochMs + 500}));
  calls.Take(put->id);
  put->history().NoteRefused(kEpochMs + 9000);
  EXPECT_EQ(SendAgain(put, 5s)->bounds, (TimestampBounds{kEpochMs + 250, kEpochMs + 9500}));
}

TEST_F(FailoverPolicyTest, AWriteThatIsNotRetriedIsLimitedToItsDeadline) {
  EXPECT_EQ(Send(DeleteRequest{}, 6s)->bounds, (TimestampBounds{0, kEpochMs + 6000}));
}

}  // namespace
}  // namespace gyre
