// A and C have replaced `milk` by `tea` while B was down, so the GC watermark has stood still. C is then
// started from a copy of its disk that still has `milk`.
#include <gtest/gtest.h>
#include <optional>
#include <string>
#include <vector>

#include "tests/cases/scripted_cluster.h"

namespace gyre::cases {
namespace {

struct RolledBack : testing::TestWithParam<ConflictRule> {
  static constexpr size_t kA = 0;
  static constexpr size_t kB = 1;
  static constexpr size_t kC = 2;

  RolledBack() {
    c.Run(Seconds(6));
    Put("milk");
    c.Kill(kB);
    c.Run(Seconds(10));
    copy = c.node(kC).CopyDisk();
  }
  void Put(const char* value) { c.Put(kA, {.keyspace = "shop", .key = "cart", .value = value}); }
  void ReplaceAndRollBack() {
    Put("tea");
    c.Run(Seconds(2));
    c.Kill(kC);
    c.node(kC).PutBack(copy);
  }
  absl::StatusCode Get(size_t node) {
    return c.Ask(node, GetCall{.keyspace = "shop", .key = "cart"}, Millis(200)).status.code();
  }
  bool Noticed() const { return c.core(kC).steps().older_copy; }

  ScriptedCluster c{{.keyspaces = {{.name = "shop", .conflict = GetParam(), .strict = true}}}};
  sim::SimNode::Copy copy;
};
INSTANTIATE_TEST_SUITE_P(BothKinds, RolledBack,
                         testing::Values(ConflictRule::kSiblings, ConflictRule::kLinearizable));

TEST_P(RolledBack, APeerRevealsTheCopyEvenAfterItsOwnRestart) {
  ReplaceAndRollBack();
  c.Kill(kA);
  c.Start(kA);
  c.Start(kC);
  c.Run(Seconds(1));
  EXPECT_TRUE(Noticed());
}

// A node that has just started may connect before its first round of heartbeats.
TEST_P(RolledBack, AReachThatPrecedesTheFirstHeartbeatRevealsTheCopy) {
  ReplaceAndRollBack();
  c.SetFilter([](size_t, size_t, const Message& message) {
    return !std::holds_alternative<peer::Heartbeat>(message.body);
  });
  c.Start(kC);
  c.Run(Seconds(1));
  ASSERT_FALSE(Noticed());
  c.SetFilter([](size_t, size_t, const Message& message) {
    return !std::holds_alternative<peer::Reach>(message.body);
  });
  c.Run(Seconds(1));
  EXPECT_TRUE(Noticed());
}

TEST_P(RolledBack, ACrashBeforeTheRefillDoesNotEraseTheFinding) {
  ReplaceAndRollBack();
  c.Start(kC);
  c.Run(Seconds(1));
  ASSERT_TRUE(Noticed());
  for (const size_t node : {kA, kC}) c.Kill(node);
  c.Start(kC);
  c.Run(Millis(10));
  EXPECT_TRUE(Noticed());

  c.Kill(kC);
  c.node(kC).FillAnew();
  for (const size_t node : {kA, kB, kC}) c.Start(node);
  c.Quiesce();
  c.Kill(kC);
  c.Start(kC);
  c.Run(Seconds(3));
  EXPECT_FALSE(Noticed());
}

TEST_P(RolledBack, TheCopyAnswersNoReadWhileItsWitnessMayStillConnect) {
  ReplaceAndRollBack();
  c.Part({kA});
  c.Start(kB);
  c.Start(kC);
  c.Run(Millis(500));
  for (const size_t node : {kB, kC}) {
    EXPECT_EQ(Get(node), absl::StatusCode::kUnavailable);
    EXPECT_EQ(c.Ask(node, ScanCall{.keyspace = "shop"}, Millis(200)).status.code(),
              absl::StatusCode::kUnavailable);
  }
  c.Mend();
  c.Run(Millis(200));
  EXPECT_TRUE(Noticed());
}

TEST_P(RolledBack, AReadThatWaitedForTheWitnessIsNotAnsweredByTheCopy) {
  ReplaceAndRollBack();
  c.Part({kA});
  c.Start(kB);
  c.Start(kC);
  c.Run(Millis(500));
  std::optional<CallResult> answer;
  c.AskLater(
      kC, GetCall{.keyspace = "shop", .key = "cart"}, [&](const CallResult& result) { answer = result; },
      Seconds(5));
  c.Run(Millis(100));
  c.SetFilter([](size_t from, size_t, const Message& message) {
    return from != kA || std::holds_alternative<peer::Heartbeat>(message.body) ||
           std::holds_alternative<peer::Reach>(message.body);
  });
  c.Mend();
  ASSERT_TRUE(c.RunUntil([&] { return answer.has_value(); }));
  EXPECT_FALSE(answer->status.ok());
}

TEST_P(RolledBack, ANodeThatHasOnlyRestartedServesSoonWithoutTheThird) {
  Put("tea");
  c.Run(Seconds(2));
  c.Kill(kC);
  c.Start(kC);
  c.Run(Millis(200));
  const GetCall get = {.keyspace = "shop", .key = "cart"};
  EXPECT_EQ(c.Ask(kC, get, RollbackWitnesses::kWaitMax + Seconds(1)).status, absl::OkStatus());
  EXPECT_FALSE(Noticed());
}

TEST_P(RolledBack, ARefilledStoreIsNoCopyAtItsNextStart) {
  c.Start(kB);
  c.Kill(kC);
  c.node(kC).LoseDisk();
  c.Start(kC);
  c.Quiesce();
  c.Kill(kC);
  c.Start(kC);
  c.Run(Seconds(3));
  EXPECT_FALSE(Noticed());
}

}  // namespace
}  // namespace gyre::cases
