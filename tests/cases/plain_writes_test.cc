// The four promises of docs/using/consistency.md, with a case for each rule that they rest on.
#include <algorithm>
#include <gtest/gtest.h>
#include <optional>
#include <string>
#include <vector>

#include "storage/format/context_codec.h"
#include "tests/cases/scripted_cluster.h"

namespace gyre::cases {
namespace {

using Values = std::vector<std::string>;

// Only the messages of clients' calls arrive, so neither hints nor anti-entropy hide a fault.
struct ThreeReplicas : testing::Test {
  static constexpr size_t kA = 0;
  static constexpr size_t kB = 1;
  static constexpr size_t kC = 2;
  static constexpr size_t kD = 3;  // no member at first
  static constexpr WriteId kId = {7, 7};

  ThreeReplicas() {
    c.Run(Seconds(6));
    c.SetFilter([this](size_t from, size_t to, const Message& message) {
      if (KindOf(message.op) != OpKind::kCall && !repairs_pass) return false;
      const auto* const store = std::get_if<peer::StoreRow>(&message.body);
      if (store != nullptr && message.op == 0) return false;
      stores += store != nullptr;
      fetches += std::holds_alternative<peer::FetchRow>(message.body);
      const bool is_request = store != nullptr || std::holds_alternative<peer::FetchRow>(message.body);
      if (std::holds_alternative<peer::StoreReply>(message.body) && to == loses_acks) return false;
      return !is_request || from == to || (to != deaf && from != mute);
    });
  }

  uint64_t NowMs() { return c.node(kA).Time().wall_ms; }
  PutCall PutOf(const std::string& value) const {
    return {.keyspace = keyspace, .key = "cart", .value = value};
  }
  DeleteCall DeleteOf() const { return {.keyspace = keyspace, .key = "cart"}; }
  // A put whose context has seen nothing.
  PutCall SiblingOf(const std::string& value) {
    PutCall put = PutOf(value);
    put.context = c.Get(kA, {.keyspace = keyspace, .key = "cart", .r = kOne}).context;
    return put;
  }
  // As the SDK sends them.
  template <typename Write>
  Write FirstAttempt(Write write, uint64_t window_ms = 1500) {
    write.write_id = kId;
    write.stamp_ms = NowMs();
    write.timestamp_limit_ms = write.stamp_ms + window_ms;
    return write;
  }
  template <typename Write>
  static Write RetryOf(Write write) {
    write.retry = true;
    write.timestamp_floor_ms = write.timestamp_limit_ms;
    write.timestamp_limit_ms += 100;
    if constexpr (std::is_same_v<Write, PutCall>) write.begun_ms = write.stamp_ms;
    return write;
  }

  // B's clock is a second ahead. B and C acknowledge the put, and A misses it.
  void PutAheadWithoutA(const PutCall& put) {
    c.node(kB).WakeLater(1000);
    deaf = kA;
    c.Put(kB, put);
    deaf.reset();
  }
  // The write is stored on `node` alone, and its client gives up.
  void ReachOnly(size_t node, const Call& call) {
    mute = node;
    EXPECT_EQ(c.Ask(node, call, Millis(20)).status.code(), absl::StatusCode::kUnknown);
    mute.reset();
  }
  Values Read(size_t node = kA, ReplicaCount r = kAll) {
    Values values;
    for (const ReadValue& each : c.Get(node, {.keyspace = keyspace, .key = "cart", .r = r}).values)
      values.push_back(each.value);
    return values;
  }
  // By a quorum that lacks `node`.
  Values ReadWithout(size_t node) {
    deaf = node;
    Values values = Read((node + 1) % 3, ReplicaCount{});
    deaf.reset();
    return values;
  }

  ScriptedCluster c{
      {.nodes = 4,
       .members = 3,
       .limits = {.drift_ms = 2000},
       .keyspaces = {{.name = "siblings", .strict = true},
                     {.name = "lww", .conflict = ConflictRule::kLastWriteWins, .strict = true}}}};
  std::string keyspace = "siblings";
  std::optional<size_t> deaf;  // It gets no requests.
  std::optional<size_t> mute;  // Its requests are lost.
  std::optional<size_t> loses_acks;
  bool repairs_pass = false;
  int stores = 0;
  int fetches = 0;
};

struct PlainWrites : ThreeReplicas, testing::WithParamInterface<const char*> {
  PlainWrites() { keyspace = GetParam(); }
};
INSTANTIATE_TEST_SUITE_P(BothRules, PlainWrites, testing::Values("siblings", "lww"));

TEST_P(PlainWrites, APutAndADeleteEachTakeOneRound) {
  c.Put(kA, PutOf("milk"));
  c.Delete(kB, DeleteOf());
  EXPECT_EQ(stores, 4);
  EXPECT_EQ(fetches, 0);
}

TEST_P(PlainWrites, ConcurrentPutsLeaveOneValue) {
  ReachOnly(kA, PutOf("milk"));
  ReachOnly(kB, PutOf("tea"));
  EXPECT_EQ(Read(), Values{"tea"});
}

TEST_P(PlainWrites, AReplacedValueDoesNotReturnWhenItsSuccessorExpires) {
  deaf = kA;
  c.Put(kB, PutOf("milk"));
  deaf = kB;
  PutCall tea = PutOf("tea");
  tea.ttl_ms = 1000;
  c.Put(kA, tea);
  deaf.reset();
  c.Run(Seconds(2));
  EXPECT_EQ(Read(), Values{});
}

TEST_P(PlainWrites, APutReplacesAnAcknowledgedValueFromAFasterClock) {
  PutAheadWithoutA(PutOf("milk"));
  c.Put(kA, PutOf("tea"));
  EXPECT_EQ(ReadWithout(kA), Values{"tea"});
}

TEST_P(PlainWrites, ADeleteRemovesAnAcknowledgedSiblingFromAFasterClock) {
  PutAheadWithoutA(SiblingOf("milk"));
  const CallResult deleted = c.Ask(kA, DeleteOf());
  ASSERT_EQ(deleted.status, absl::OkStatus());
  EXPECT_FALSE(std::get<WriteResult>(deleted.result).was_absent);
  EXPECT_EQ(Read(), Values{});
}

TEST_P(PlainWrites, APutForOneReplicaReadsFirstWhileSomeWriteIsInTheFuture) {
  Record record;
  ApplyPut(
      record,
      {.dot = {PlainActorOf({kStranger, 1}), Timestamp::FromMillis(NowMs() + 3'600'000)}, .value = "milk"},
      nullptr);
  for (const size_t node : {kB, kC}) c.Inject(node, c.RowKeyOf("cart", keyspace), record);
  c.Run(Seconds(3));
  PutCall tea = PutOf("tea");
  tea.w = kOne;
  c.Put(kA, tea);
  EXPECT_EQ(Read(), Values{"tea"});
}

TEST_P(PlainWrites, ADeleteSaysWhetherAQuorumHadAValue) {
  const auto was_absent = [&] { return std::get<WriteResult>(c.Ask(kA, DeleteOf()).result).was_absent; };
  EXPECT_TRUE(was_absent());
  deaf = kA;
  c.Put(kB, PutOf("milk"));
  EXPECT_FALSE(was_absent());
  c.Put(kA, PutOf("tea"));
  c.Delete(kB, DeleteOf());
  EXPECT_TRUE(was_absent());
}

TEST_P(PlainWrites, ASecondRoundObeysTheTimestampLimit) {
  PutAheadWithoutA(PutOf("milk"));
  const PutCall tea = FirstAttempt(PutOf("tea"), /*window_ms=*/250);
  const CallResult first = c.Ask(kA, tea);
  EXPECT_EQ(first.status.code(), absl::StatusCode::kUnknown);
  EXPECT_EQ(Read(), Values{"milk"});

  // The replicas have objected, so the retry does not take the attempt for complete.
  PutCall retry = RetryOf(tea);
  retry.timestamp_limit_ms += 1000;
  c.Put(kB, retry);
  EXPECT_EQ(Read(), Values{"tea"});
}

TEST_P(PlainWrites, ARefillingReplicaCountsOnlyIfNoCompleteOneAnswers) {
  PutAheadWithoutA(PutOf("milk"));
  c.Kill(kC);
  c.node(kC).LoseDisk();
  c.Start(kC);
  c.Run(Millis(200));
  ASSERT_TRUE(c.core(kC).replica().refilling());
  c.SetDelay([](size_t from, size_t, const Message&) { return from == kB ? Millis(50) : Millis(1); });
  c.Put(kA, PutOf("tea"));
  EXPECT_EQ(ReadWithout(kC), Values{"tea"});

  deaf = kB;
  EXPECT_EQ(c.Ask(kA, PutOf("jam")).status, absl::OkStatus());
}

TEST_P(PlainWrites, AnAbandonedDeleteDoesNotUndoALaterPut) {
  c.node(kA).WakeLater(1000);
  const DeleteCall del = FirstAttempt(DeleteOf(), /*window_ms=*/100);
  ReachOnly(kA, del);
  deaf = kA;
  c.Delete(kB, RetryOf(del));
  c.Put(kC, PutOf("tea"));
  deaf.reset();
  EXPECT_EQ(Read(), Values{"tea"});
}

TEST_P(PlainWrites, ARetryIsNotAppliedAgainIfAllReplicasHadAcceptedTheFirstAttempt) {
  const PutCall milk = FirstAttempt(PutOf("milk"));
  loses_acks = kA;
  EXPECT_EQ(c.Ask(kA, milk, Millis(20)).status.code(), absl::StatusCode::kUnknown);
  c.Put(kB, PutOf("tea"));
  const std::string context = c.Put(kC, RetryOf(milk));
  EXPECT_EQ(Read(kB), Values{"tea"});

  // The retry's client has not seen `tea`.
  PutCall jam = PutOf("jam");
  jam.context = context;
  c.Put(kC, jam);
  EXPECT_EQ(Read(kB), keyspace == "lww" ? Values{"jam"} : (Values{"tea", "jam"}));
}

TEST_P(PlainWrites, ARetryIsNotAppliedAgainIfTheCoordinatorHadReplied) {
  const DeleteCall del = FirstAttempt(DeleteOf());
  deaf = kC;
  c.Delete(kA, del);
  c.Put(kB, PutOf("tea"));
  c.Delete(kA, RetryOf(del));
  EXPECT_EQ(ReadWithout(kC), Values{"tea"});
}

TEST_P(PlainWrites, APutThatARestartedProgramRepeatsDoesNotTakeEffectTwice) {
  PutCall milk = FirstAttempt(PutOf("milk"));
  deaf = kC;
  c.Put(kA, milk);
  deaf = kA;
  c.Put(kB, PutOf("tea"));
  milk.retry = true;
  EXPECT_EQ(c.Ask(kB, milk).status.code(), absl::StatusCode::kUnknown);
  EXPECT_EQ(ReadWithout(kA), Values{"tea"});
}

// B has accepted the first attempt, and holds its value. But C's objection may still reach A.
TEST_P(PlainWrites, ARetryIsAboveASecondRoundThatIsStillToCome) {
  c.node(kC).WakeLater(1000);
  ReachOnly(kC, PutOf("jam"));
  c.SetDelay([](size_t, size_t to, const Message& message) {
    if (to != kA || !std::holds_alternative<peer::StoreReply>(message.body)) return Millis(1);
    return std::get<peer::StoreReply>(message.body).unseen ? Millis(300) : Millis(600);
  });
  const PutCall milk = FirstAttempt(PutOf("milk"));
  c.AskLater(kA, milk, [](const CallResult&) {});
  c.Run(Millis(20));
  deaf = kC;
  c.Put(kB, RetryOf(milk));
  c.Put(kB, PutOf("tea"));
  deaf.reset();
  c.Run(Seconds(1));
  EXPECT_EQ(Read(kB), Values{"tea"});
}

TEST_P(PlainWrites, OnlyThePreviousAttemptCanBeComplete) {
  const PutCall first = FirstAttempt(PutOf("milk"), /*window_ms=*/500);
  loses_acks = kA;
  EXPECT_EQ(c.Ask(kA, first, Millis(20)).status.code(), absl::StatusCode::kUnknown);
  // A reads itself and B, so it cannot tell that the first attempt is complete. It stamps the second one.
  const PutCall second = RetryOf(first);
  c.SetFilter([](size_t from, size_t to, const Message& message) {
    const bool is_store = std::holds_alternative<peer::StoreRow>(message.body);
    return KindOf(message.op) == OpKind::kCall && !(from == kA && (to == kC || is_store)) &&
           !(to == kA && from == kC);
  });
  EXPECT_EQ(c.Ask(kA, second, Millis(200)).status.code(), absl::StatusCode::kUnknown);
  c.Put(kC, RetryOf(second));
  c.Put(kC, PutOf("tea"));
  c.SetFilter({});
  EXPECT_EQ(Read(), Values{"tea"});
}

TEST_P(PlainWrites, AGetLeavesWhatItReturnsOnAMajority) {
  c.Put(kA, PutOf("milk"));
  ReachOnly(kA, PutOf("tea"));
  EXPECT_EQ(ReadWithout(kC), Values{"tea"});
  EXPECT_EQ(ReadWithout(kA), Values{"tea"});
}

TEST_P(PlainWrites, AGetThatFindsEqualAnswersWritesNothing) {
  c.Put(kA, PutOf("milk"));
  c.Run(Millis(20));
  stores = 0;
  EXPECT_EQ(Read(kA, ReplicaCount{}), Values{"milk"});
  EXPECT_EQ(stores, 0);
}

TEST_P(PlainWrites, AGetWritesBackToTheThirdReplicaIfADiskIsFull) {
  ReachOnly(kA, PutOf("tea"));
  c.node(kB).SetDiskFull(true);
  c.Run(Millis(20));
  c.SetDelay([](size_t from, size_t, const Message&) { return from == kC ? Millis(50) : Duration(300); });
  EXPECT_EQ(Read(kA, ReplicaCount{}), Values{"tea"});
  EXPECT_EQ(Read(kC, kOne), Values{"tea"});
}

TEST_P(PlainWrites, AGetFindsAnAcknowledgedValueWhileNoDiskAcceptsWrites) {
  deaf = kB;
  c.Put(kA, PutOf("tea"));
  deaf.reset();
  for (const size_t node : {kA, kB, kC}) c.node(node).SetDiskFull(true);
  c.Run(Millis(20));
  c.SetDelay([](size_t from, size_t, const Message&) { return from == kC ? Millis(50) : Duration(300); });
  EXPECT_EQ(Read(kA, ReplicaCount{}), Values{"tea"});
}

TEST_P(PlainWrites, AGetFailsRatherThanReturnWhatNoMajorityCanStore) {
  ReachOnly(kA, PutOf("tea"));
  for (const size_t node : {kB, kC}) c.node(node).SetDiskFull(true);
  c.Run(Millis(20));
  EXPECT_EQ(c.Ask(kA, GetCall{.keyspace = keyspace, .key = "cart"}).status.code(),
            absl::StatusCode::kUnavailable);
  EXPECT_EQ(Read(kA, kOne), Values{"tea"});  // as the error advises
}

TEST_F(ThreeReplicas, InARebalanceAGetAlsoLeavesItsResultOnAMajorityOfTheNewReplicas) {
  c.BeginMove(c.WithMembers({kB, kC, kD}));
  c.Run(Seconds(1));
  ASSERT_TRUE(c.moving());
  c.SetFilter([](size_t, size_t to, const Message& message) {
    const auto* const store = std::get_if<peer::StoreRow>(&message.body);
    return KindOf(message.op) == OpKind::kCall &&
           (store == nullptr || to == kB || (store->repair && message.op != 0));
  });
  c.SetDelay([](size_t from, size_t, const Message&) { return from == kC ? Millis(50) : Duration(300); });
  EXPECT_EQ(c.Ask(kA, PutOf("tea"), Millis(20)).status.code(), absl::StatusCode::kUnknown);
  EXPECT_EQ(Read(kA, ReplicaCount{}), Values{"tea"});
  EXPECT_EQ(c.RowsOnDisk(kC), 1U);
}

TEST_F(ThreeReplicas, TwoClientsThatFoundNothingLeaveSiblings) {
  const PutCall milk = SiblingOf("milk");
  const PutCall tea = SiblingOf("tea");
  c.Put(kA, milk);
  c.Put(kB, tea);
  EXPECT_EQ(Read(), (Values{"milk", "tea"}));
}

TEST_F(ThreeReplicas, APutWithAContextSurvivesAnEarlierPlainPutFromAFasterClock) {
  const PutCall tea = SiblingOf("tea");
  PutAheadWithoutA(PutOf("milk"));
  PutCall jam = PutOf("jam");
  jam.context = c.Put(kA, tea);
  EXPECT_EQ(Read(), (Values{"milk", "tea"}));
  c.Put(kA, jam);
  EXPECT_EQ(Read(), (Values{"milk", "jam"}));
}

// A does not know the floor, so it keeps the put's first version beside that of the second round.
TEST_F(ThreeReplicas, APutThatWasStampedTwiceIsReplacedAsAWhole) {
  const PutCall tea = SiblingOf("tea");
  PutAheadWithoutA(PutOf("milk"));
  PutCall jam = PutOf("jam");
  jam.context = c.Put(kA, tea);
  c.Put(kA, jam);
  EXPECT_EQ(Read(kA, kOne), Values{"jam"});
}

TEST_F(ThreeReplicas, APutWithAContextThatFellBelowTheFloorIsAppliedByItsRetry) {
  const PutCall tea = FirstAttempt(SiblingOf("tea"));
  PutAheadWithoutA(PutOf("milk"));
  loses_acks = kA;
  EXPECT_EQ(c.Ask(kA, tea, Millis(20)).status.code(), absl::StatusCode::kUnknown);
  loses_acks.reset();
  c.Put(kA, RetryOf(tea));
  EXPECT_EQ(Read(), (Values{"milk", "tea"}));
}

TEST_F(ThreeReplicas, ADelayedPutWithAContextStaysDeadAfterAPlainPutHasReplacedItsRetry) {
  const PutCall milk = FirstAttempt(SiblingOf("milk"));
  PutCall retry = milk;
  retry.retry = true;
  deaf = kA;
  c.Put(kB, retry);
  deaf = kB;
  c.Put(kA, PutOf("tea"));
  deaf.reset();
  c.Put(kA, milk);
  EXPECT_EQ(Read(), Values{"tea"});
}

// A restarted program repeats its put without `begun_ms`, so only the first attempt is plain.
TEST_F(ThreeReplicas, ADelayedPlainPutDoesNotCancelItsOwnRetry) {
  c.Put(kA, PutOf("tea"));
  const PutCall milk = FirstAttempt(PutOf("milk"));
  PutCall retry = milk;
  retry.retry = true;
  deaf = kA;
  c.Put(kB, retry);
  deaf.reset();
  c.Run(Millis(10));
  c.Put(kA, milk);
  EXPECT_EQ(Read(), Values{"milk"});
}

TEST_F(ThreeReplicas, APlainPutStaysDeadAfterAContextHasReplacedItsLaterRetry) {
  const PutCall milk = FirstAttempt(PutOf("milk"));
  ReachOnly(kA, milk);
  PutCall retry = milk;
  retry.retry = true;
  deaf = kA;
  PutCall tea = PutOf("tea");
  tea.context = c.Put(kB, retry);
  c.Put(kB, tea);
  deaf.reset();
  EXPECT_EQ(Read(), Values{"tea"});
}

// The delete gets the lowest timestamp above that of the put, which it knows only by its context.
TEST_F(ThreeReplicas, AWriterDeletesItsOwnPutFromAFasterClockThatNoMajorityHasSeen) {
  c.node(kC).WakeLater(1000);
  PutCall milk = PutOf("milk");
  milk.w = kOne;
  milk.write_id = kId;
  mute = kC;
  c.Put(kC, milk);
  const uint32_t id = c.view().Keyspace(keyspace)->id;
  const NamedWrite own = {c.OnDisk(kC, "cart", keyspace).versions.at(0).dot, kId};
  DeleteCall del = DeleteOf();
  del.context = EncodeContext({.own = own}, id, "cart");
  deaf = kC;
  c.Delete(kA, del);
  mute = deaf = std::nullopt;
  EXPECT_EQ(Read(), Values{});
}

TEST_F(ThreeReplicas, ARestoredValueSurvivesAnEarlierPlainDelete) {
  c.Delete(kA, DeleteOf());
  PutCall restored = PutOf("milk");
  restored.context = kRestoreContext;
  restored.write_id = kId;
  c.Put(kA, restored);
  EXPECT_EQ(Read(), Values{"milk"});
}

}  // namespace
}  // namespace gyre::cases
