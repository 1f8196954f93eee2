// Nothing ends early or comes back because of a wrong clock, a pause or a retry.
#include <absl/strings/match.h>

#include "tests/cases/registers.h"

namespace gyre::cases {
namespace {

struct LocksAndClocks : testing::Test, Registers {
  static PutCall LockOf(int64_t ttl_ms) {
    PutCall lock = PutOf("mine");
    lock.ttl_ms = ttl_ms;
    return lock;
  }
  void RestartWithClock(size_t node, int64_t ahead_ms) {
    cluster.Kill(node);
    cluster.Run(Millis(100));
    cluster.node(node).JumpWallClock(ahead_ms);
    cluster.Start(node);
  }
};

TEST_F(LocksAndClocks, ANodeThatStartsFastEndsNoLock) {
  cluster.Put(a, LockOf(300'000));
  cluster.Kill(c);
  RestartWithClock(a, 600'000);
  for (int i = 0; i < 20; ++i) {
    ASSERT_NE(Get(a), "absent");
    cluster.Run(Millis(1));
  }
  cluster.Start(c);
  cluster.Run(Millis(100));
  EXPECT_EQ(Get(b), "mine");
  EXPECT_LT(Put(a, "x"), FirstVersionOf(BallotIn(2)));
}

TEST_F(LocksAndClocks, ANodeThatStartsSlowGrantsNoneUntilAThirdClockDecides) {
  cluster.Kill(c);
  RestartWithClock(a, -600'000);
  cluster.Run(RollbackWitnesses::kWaitMax + Seconds(1));
  const absl::Status refused = cluster.Ask(a, LockOf(300'000)).status;
  EXPECT_TRUE(absl::IsUnavailable(refused));
  EXPECT_TRUE(absl::StrContains(refused.message(), "Start the members that are down"));
  cluster.AskLater(a, LockOf(300'000), [](const CallResult&) {});
  Put(a, "a call without a ttl goes on, also in the same round");
  cluster.Start(c);
  cluster.Run(Millis(100));
  cluster.Put(a, LockOf(300'000));
  CutOff(a);
  cluster.Run(Seconds(290));
  EXPECT_EQ(Get(b), "mine");
}

TEST_F(LocksAndClocks, LocksWorkAMinuteAfterSplitClocksAreCorrectedAsTheErrorAdvises) {
  cluster.Kill(c);
  RestartWithClock(a, -600'000);
  RestartWithClock(b, 600'000);
  cluster.Run(Seconds(60));
  cluster.node(a).JumpWallClock(600'000);
  cluster.node(b).JumpWallClock(-600'000);
  cluster.Run(Seconds(6));
  const absl::Status refused = cluster.Ask(a, LockOf(300'000)).status;
  ASSERT_TRUE(absl::IsUnavailable(refused)) << refused;
  EXPECT_TRUE(absl::StrContains(refused.message(), "correct the clocks and wait a minute")) << refused;
  cluster.Run(Seconds(50));
  cluster.Put(a, LockOf(300'000));
  EXPECT_EQ(Get(b), "mine");
}

TEST_F(LocksAndClocks, ALockThatIsGrantedAfterAPauseIsWhole) {
  cluster.Run(Seconds(2));
  hold = [this](size_t, size_t to, const Message& message) {
    return to == a && std::holds_alternative<peer::Heartbeat>(message.body);
  };
  cluster.Run(Seconds(8));
  held.resize(2);  // the oldest of each peer is read first, and the call comes next
  Release();
  cluster.Put(a, LockOf(10'000));
  CutOff(a);
  cluster.Run(Seconds(9));
  EXPECT_EQ(Get(b), "mine");
}

TEST_F(LocksAndClocks, AGetOfAnAbsentKeyStoresNothing) {
  Put(a, "x");
  cluster.Kill(c);
  Restart(b);
  cluster.Run(RollbackWitnesses::kWaitMax + Seconds(1));
  for (int i = 0; i < 20; ++i) ASSERT_TRUE(cluster.Get(a, {.keyspace = "r", .key = KeyOf(i)}).values.empty());
  cluster.Run(Seconds(1));
  EXPECT_EQ(cluster.RowsOnDisk(a), 1U);
  EXPECT_EQ(cluster.HintsHeld(), 0U);
}

TEST(ForwardedCall, ThatWaitedBeyondItsTimeIsNotCarriedOut) {
  ScriptedCluster cluster;
  cluster.Put(0, {.key = "k", .value = "v", .w = kAll});
  cluster.node(0).PauseUntil(cluster.now() + Seconds(5));
  cluster.node(0).Push(FromPeer{cluster.node(1).id(),
                                cluster.core(0).mark(),
                                {1, peer::Forward{DeleteCall{.key = "k"}, Seconds(1)}},
                                cluster.node(0).Time().steady});
  cluster.Run(Seconds(6));
  EXPECT_EQ(cluster.Values(1, "k"), std::vector<std::string>{"v"});
}

TEST(OrdinaryExpiry, GoesByTheTimeOfMostMembersToo) {
  ScriptedCluster cluster;
  cluster.Run(Seconds(2));
  cluster.Put(0, {.key = "session", .value = "v", .ttl_ms = 60'000});
  cluster.node(1).JumpWallClock(600'000);
  EXPECT_EQ(cluster.Values(1, "session"), std::vector<std::string>{"v"});
}

struct Retries : testing::TestWithParam<ConflictRule> {
  ScriptedCluster cluster{{.keyspaces = {{.name = "k", .conflict = GetParam()}}}};
  PutCall first = {.keyspace = "k", .key = "cart", .value = "first", .w = kAll, .write_id = {1, 1}};

  void SetUp() override {
    cluster.Run(Seconds(1));
    first.stamp_ms = cluster.node(0).Time().wall_ms;
    cluster.Put(
        0, {.keyspace = "k", .key = "cart", .value = "second", .w = kAll, .context = cluster.Put(0, first)});
    first.retry = true;
  }
  std::string Values() {
    std::string all;
    for (const ReadValue& value : cluster.Get(0, {.keyspace = "k", .key = "cart", .r = kAll}).values)
      all += value.value;
    return all;
  }
};

TEST_P(Retries, OneWhoseValueWasReplacedSucceedsAndChangesNothing) {
  cluster.Put(1, first);
  EXPECT_EQ(Values(), "second");
}

TEST_P(Retries, OneThatIsOlderThanAllMemoryHasAnUnknownOutcome) {
  for (size_t node = 0; node < 3; ++node) cluster.Kill(node);
  cluster.Run(Seconds(1));
  for (size_t node = 0; node < 3; ++node) cluster.Start(node);
  cluster.Run(Seconds(1));
  EXPECT_TRUE(absl::IsUnknown(cluster.Ask(1, first).status));
  EXPECT_EQ(Values(), "second");
  first.stamp_ms = 0;
  cluster.Put(1, first);
  EXPECT_NE(Values().find("first"), std::string::npos);
}

TEST_P(Retries, OneThatReachedTheReplicasAfterALaterPutIsRememberedToo) {
  const std::string row_key = cluster.RowKeyOf("cart", "k");
  const Timestamp now = Timestamp::FromMillis(cluster.node(0).Time().wall_ms);
  for (const uint64_t writer : {2, 1}) {
    Record record;
    ApplyPut(record,
             {.dot = {{kStranger + writer, 1}, Timestamp(now.bits() + writer)},
              .write_id = {2, writer},
              .value = "lost"},
             nullptr);
    for (size_t node = 0; node < 3; ++node) cluster.Inject(node, row_key, record);
  }
  cluster.Put(0, {.keyspace = "k", .key = "cart", .value = "third", .w = kAll});
  first.write_id = {2, 1};
  // The first attempt may have lost against an earlier write, so the retry cannot report success.
  EXPECT_TRUE(absl::IsUnknown(cluster.Ask(1, first).status));
  EXPECT_EQ(Values(), "third");
}

TEST_P(Retries, OneWhoseValueOnlyAStaleReplicaHoldsStaysReplaced) {
  const std::string row_key = cluster.RowKeyOf("bag", "k");
  const Timestamp now = Timestamp::FromMillis(cluster.node(0).Time().wall_ms);
  cluster.Kill(1);
  Record record;
  ApplyPut(record, {.dot = {{kStranger, 1}, now.Next()}, .write_id = {3, 1}, .value = "milk"}, nullptr);
  cluster.Inject(0, row_key, record);
  const CausalContext read = {.seen = record.seen};
  ApplyPut(record,
           {.dot = {{kStranger + 1, 1}, Timestamp(now.bits() + 2)}, .write_id = {3, 2}, .value = "tea"},
           &read);
  cluster.Inject(2, row_key, record);

  const PutCall retry = {.keyspace = "k", .key = "bag", .value = "milk", .write_id = {3, 1}, .retry = true};
  // Only where siblings are kept does the record prove that somebody had read the value.
  EXPECT_EQ(cluster.Ask(2, retry).status.code(),
            GetParam() == ConflictRule::kSiblings ? absl::StatusCode::kOk : absl::StatusCode::kUnknown);
  const std::vector<ReadValue> values = cluster.Get(2, {.keyspace = "k", .key = "bag"}).values;
  ASSERT_EQ(values.size(), 1u);
  EXPECT_EQ(values[0].value, "tea");
}

INSTANTIATE_TEST_SUITE_P(BothRules, Retries,
                         testing::Values(ConflictRule::kSiblings, ConflictRule::kLastWriteWins));

}  // namespace
}  // namespace gyre::cases
