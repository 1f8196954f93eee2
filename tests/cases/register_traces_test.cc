// The rules of linearizable keys, each by the trace that breaks without it.
#include "storage/format/failure_reason.h"
#include "tests/cases/registers.h"

namespace gyre::cases {
namespace {

struct RegisterTraces : testing::Test, Registers {};

TEST_F(RegisterTraces, ABallotIsPromisedOnce) {
  const Timestamp ballot = BallotIn(0);
  EXPECT_TRUE(Promises(b, ballot));
  EXPECT_FALSE(Promises(b, ballot));
  EXPECT_TRUE(Accepts(b, ballot, "x"));
  EXPECT_FALSE(Promises(b, ballot));
}

TEST_F(RegisterTraces, ACopyBelowAPromiseIsNoAccept) {
  const Timestamp high = BallotIn(9);
  const Timestamp low = BallotIn(5);
  ASSERT_TRUE(Promises(b, high) && Promises(c, high));
  EXPECT_FALSE(Accepts(b, low, "low") || Accepts(c, low, "low"));
  cluster.Run(Millis(50));
  EXPECT_EQ(Get(a), "low");
  EXPECT_FALSE(Accepts(b, high, "made without it"));
}

// Behind a long queue, the retry would arrive after the register has forgotten its first attempt.
TEST_F(RegisterTraces, ARetryOvertakesTheWritesThatWaitForMemory) {
  constexpr uint64_t kAtOnce = ReplaceGate::kBytesMax / ReplaceGate::kUnreadRowBytes;
  constexpr uint64_t kWrites = 20 * kAtOnce;
  Put(a, "x");
  uint64_t ended = 0;
  uint64_t ended_before_retry = kWrites;
  for (uint64_t i = 0, asked = 0; asked <= kWrites; ++i) {
    const std::string key = std::to_string(i);
    if (cluster.ReplicasOf(key, "r").front() != a) continue;
    const bool retry = asked++ == kWrites;
    const DeleteCall call = {
        .keyspace = "r", .key = key, .write_id = {1, i}, .retry = retry, .stamp_ms = NowMs()};
    cluster.AskLater(a, call, [&, retry](const CallResult& result) {
      EXPECT_EQ(result.status, absl::OkStatus());
      if (retry) ended_before_retry = ended;
      ++ended;
    });
  }
  ASSERT_TRUE(cluster.RunUntil([&] { return ended > kWrites; }));
  EXPECT_LT(ended_before_retry, kWrites / 2);
}

TEST_F(RegisterTraces, AReadShowsOnlyWhatIsDecided) {
  Put(a, "old");
  ASSERT_TRUE(Accepts(b, BallotIn(1), "new"));
  CutOff(c);
  EXPECT_EQ(Get(a), "new");
  hold = [](size_t, size_t, const Message& message) { return KindOf(message.op) != OpKind::kCall; };
  cluster.Mend();
  CutOff(b);
  EXPECT_EQ(Get(a), "new");
}

TEST_F(RegisterTraces, ARefusedConditionWritesNoRowUnlessItIsARetry) {
  Put(a, "5");
  cluster.Run(Millis(50));
  int rows_proposed = 0;
  hold = [&](size_t, size_t, const Message& message) {
    rows_proposed += IsAccept(message) ? 1 : 0;
    return false;
  };
  PutCall if_absent = {.keyspace = "r", .key = "k", .value = "mine", .write_id = {1, 1}};
  if_absent.if_version = 0;
  if_absent.stamp_ms = NowMs();
  PutCall add = {.keyspace = "r", .key = "k"};
  add.delta = 1;
  add.bounds.highest = 5;
  for (const PutCall& refused : {if_absent, add})
    EXPECT_TRUE(absl::IsAborted(cluster.Ask(a, refused).status));
  EXPECT_EQ(rows_proposed, 0);
  if_absent.retry = true;
  EXPECT_TRUE(absl::IsAborted(cluster.Ask(a, if_absent).status));
  EXPECT_GT(rows_proposed, 0);
}

TEST_F(RegisterTraces, AConditionIsJudgedByTheDecidedRowAndNotByTheCoordinators) {
  Put(a, "old");
  cluster.Run(Millis(50));
  const RecordBytes deleted = EncodeRegister({}, BallotIn(1));
  for (const size_t node : {b, c})
    ASSERT_EQ(Ask(node, peer::Accept{.record = deleted}).result, peer::VoteResult::kGranted);
  PutCall if_absent = PutOf("mine");
  if_absent.if_version = 0;
  EXPECT_TRUE(cluster.Ask(a, if_absent).status.ok());
  EXPECT_EQ(Get(a), "mine");
}

// The rows of a scan through `node`, as "k=value", or the code of its error.
std::string ScannedRows(ScriptedCluster& cluster, size_t node, ScanCall call = {.keyspace = "r"}) {
  std::string rows;
  do {
    const CallResult result = cluster.Ask(node, call);
    if (!result.status.ok()) return rows + absl::StatusCodeToString(result.status.code());
    const auto& page = std::get<ScanResult>(result.result);
    for (const ScanRow& row : page.rows) rows += row.key + "=" + row.values.at(0).value;
    call.cursor = page.next_cursor;
  } while (!call.cursor.empty());
  return rows;
}

TEST_F(RegisterTraces, APageCommitsARowThatOnlyAMinorityHas) {
  Put(a, "old");
  cluster.Run(Millis(50));
  EXPECT_EQ(ScannedRows(cluster, a), "k=old");
  ASSERT_TRUE(Accepts(b, BallotIn(1), "new"));
  cluster.Run(Millis(5));
  const std::string shown = ScannedRows(cluster, b);
  CutOff(b);
  EXPECT_EQ(shown, "k=" + Get(a));
}

TEST_F(RegisterTraces, APageFailsIfItCannotDecideARowUnlessItMayBeUnsettled) {
  Put(a, "old");
  cluster.Run(Millis(50));
  ASSERT_TRUE(Accepts(b, BallotIn(1), "new"));
  cluster.Run(Millis(5));
  hold = [](size_t, size_t, const Message& message) {
    return std::holds_alternative<peer::Propose>(message.body);
  };
  EXPECT_EQ(ScannedRows(cluster, b), "UNAVAILABLE");
  EXPECT_EQ(ScannedRows(cluster, b, {.keyspace = "r", .allow_unsettled = true}), "k=new");
  EXPECT_EQ(ScannedRows(cluster, b, {.keyspace = "r", .r = ReplicaCount{ReplicaCount::How::kOne}}), "k=new");
}

TEST_F(RegisterTraces, APageCommitsARowThatAllHaveButAPromiseMayUndo) {
  const Timestamp high = BallotIn(9);
  const Timestamp low = BallotIn(5);
  ASSERT_TRUE(Promises(b, high) && Promises(c, high));
  ASSERT_TRUE(Accepts(a, low, "low"));
  EXPECT_FALSE(Accepts(b, low, "low") || Accepts(c, low, "low"));
  cluster.Run(Millis(50));
  EXPECT_EQ(ScannedRows(cluster, a), "k=low");
  EXPECT_FALSE(Accepts(b, high, "high") || Accepts(c, high, "high"));
}

TEST_F(RegisterTraces, APageDecidesADeleteThatOnlyAMinorityHas) {
  Put(a, "old");
  ASSERT_EQ(Ask(b, peer::Accept{.record = EncodeRegister({}, BallotIn(1))}).result,
            peer::VoteResult::kGranted);
  cluster.Run(Millis(5));
  const std::string shown = ScannedRows(cluster, b);
  CutOff(b);
  EXPECT_EQ(shown == "k=old", Get(a) == "old");
}

TEST_F(RegisterTraces, AWriteDoesNotBeginAfterItsTimestampLimit) {
  Put(a, "old");
  PutCall late = PutOf("late");
  late.timestamp_limit_ms = BallotIn(0).millis() - 1000;
  const CallResult refused = cluster.Ask(b, late);
  EXPECT_EQ(FailureReasonOf(refused.status), FailureReason::kTooLate);
  EXPECT_EQ(Get(a), "old");
  late.timestamp_limit_ms = refused.refusal.value_or(KeyRefusal{}).stamp_ms + 1000;
  EXPECT_TRUE(cluster.Ask(b, late).status.ok());
}

TEST_F(RegisterTraces, AWriteAboveAFloorStopsAnAttemptWithThatLimitAtOnce) {
  PutCall abandoned = PutOf("milk");
  PutCall later = PutOf("tea");
  later.timestamp_floor_ms = abandoned.timestamp_limit_ms = NowMs() + 100;
  ASSERT_TRUE(cluster.Ask(a, later).status.ok());
  EXPECT_EQ(FailureReasonOf(cluster.Ask(a, abandoned).status), FailureReason::kTooLate);
  EXPECT_EQ(Get(a), "tea");
}

TEST_F(RegisterTraces, AWriteIsRefusedAfterItsTimeButItsRetryIsNot) {
  const uint64_t now_ms =
      std::get<GetResult>(cluster.Ask(b, GetCall{.keyspace = "r", .key = "k"}).result).now_ms;
  PutCall put = {.keyspace = "r",
                 .key = "k",
                 .value = "in time",
                 .write_id = {1, 1},
                 .stamp_ms = now_ms,
                 .not_after_ms = now_ms + 1000};
  ASSERT_TRUE(cluster.Ask(b, put).status.ok());
  cluster.Run(Seconds(2));
  Restart(a);
  put.retry = true;
  EXPECT_TRUE(cluster.Ask(b, put).status.ok());
  const Call late_put =
      PutCall{.keyspace = "r", .key = "k", .value = "late", .not_after_ms = put.not_after_ms};
  for (const Call& late_write :
       {late_put, Call(DeleteCall{.keyspace = "r", .key = "k", .not_after_ms = put.not_after_ms})}) {
    const absl::Status status = cluster.Ask(b, late_write).status;
    EXPECT_TRUE(absl::IsAborted(status)) << status;
    EXPECT_EQ(FailureReasonOf(status), FailureReason::kTooLate);
  }
  EXPECT_EQ(Get(a), "in time");
}

TEST_F(RegisterTraces, ReadsBesideWritesCostNoRoundOfTheirOwn) {
  for (uint64_t i = 1; i <= 20; ++i) {
    cluster.AskLater(a, AddOf(i), [](const CallResult&) {});
    EXPECT_EQ(Get(a), std::to_string(i));
    EXPECT_EQ(Get(b), std::to_string(i));
  }
  EXPECT_EQ(cluster.core(a).consensus().decided, 20U);
}

TEST_F(RegisterTraces, APromiseOutlivesACrash) {
  cluster.node(b).SetCommitMax(Seconds(1));
  for (uint64_t seconds = 100; seconds < 1000; seconds += 100) {
    const Timestamp ballot = BallotIn(seconds);
    ASSERT_TRUE(Promises(b, ballot));
    Restart(b);
    EXPECT_FALSE(Accepts(b, Timestamp(ballot.bits() - kBallotStep), "x"));
  }
}

TEST_F(RegisterTraces, AFloorEndsWithTheStableCut) {
  Put(a, "x");
  for (const size_t node : replicas) Restart(node);
  EXPECT_FALSE(Ask(b, peer::Read{}).counts);
  cluster.Run(Seconds(40));
  EXPECT_EQ(Get(a), "x");
  EXPECT_EQ(cluster.core(a).consensus().decided, 0U);
}

TEST_F(RegisterTraces, WhatWasCollectedStaysDeleted) {
  const Timestamp before = BallotIn(0);
  const uint64_t version = Put(a, "x");
  cluster.Delete(a, {.keyspace = "r", .key = "k"});
  ASSERT_TRUE(cluster.RunUntilCollected());
  EXPECT_FALSE(Accepts(b, before, "late"));
  cluster.Run(Millis(50));
  EXPECT_EQ(cluster.RowsOnDisk(b), 0U);
  EXPECT_EQ(Get(a), "absent");
  EXPECT_GT(Put(a, "y"), version);
}

TEST_F(RegisterTraces, OneClockThatJumpsEndsNoLockAndClosesNoKey) {
  PutCall lock = PutOf("mine");
  lock.ttl_ms = 60'000;
  cluster.Put(a, lock);
  cluster.node(a).JumpWallClock(3'600'000);
  EXPECT_EQ(Get(a), "mine");
  EXPECT_LT(Put(a, "x"), FirstVersionOf(BallotIn(1)));
}

// A follows a step that lasts, so only the other clocks show that it is wrong.
TEST_F(RegisterTraces, OneClockThatStaysAheadEndsNoLockAndClosesNoKey) {
  PutCall lock = PutOf("mine");
  lock.ttl_ms = 600'000;
  cluster.Put(a, lock);
  cluster.node(a).JumpWallClock(3'600'000);
  cluster.Run(StepFilter::kLasting + Seconds(5));
  EXPECT_EQ(Get(a), "mine");
  EXPECT_LT(Put(a, "x"), FirstVersionOf(BallotIn(1)));
}

TEST_F(RegisterTraces, OfTwoClocksTheOneThatJumpedIsWrong) {
  cluster.Kill(c);
  cluster.Run(Seconds(100));
  cluster.node(b).JumpWallClock(-3'600'000);
  cluster.Run(Seconds(2));
  const uint64_t now = FirstVersionOf(BallotIn(0));
  EXPECT_GT(Put(a, "x"), now);
}

TEST_F(RegisterTraces, NoSlowerClockBringsBackWhatExpired) {
  PutCall lock = PutOf("mine");
  lock.ttl_ms = 1000;
  cluster.Put(a, lock);
  cluster.node(a).WakeLater(400);
  cluster.Run(Millis(700));
  EXPECT_EQ(Get(a), "absent");
  CutOff(a);
  EXPECT_EQ(Get(b), "absent");
}

TEST_F(RegisterTraces, TheCoordinatorRemembersWhatABusyRowForgets) {
  PutCall first = AddOf(1);
  cluster.Put(a, first);
  for (uint64_t id = 2; id <= 200; ++id) cluster.AskLater(a, AddOf(id), [](const CallResult&) {});
  cluster.Run(Seconds(1));
  first.retry = true;
  EXPECT_EQ(std::get<WriteResult>(cluster.Ask(b, first).result).sum, 1);
  CutOff(a);
  EXPECT_TRUE(absl::IsUnknown(cluster.Ask(b, first).status));
  EXPECT_EQ(Get(b), "200");
}

TEST_F(RegisterTraces, TheOutcomeIsUnknownOnlyOnceAnAcceptHasLeft) {
  CutOff(c);  // so that rounds are ordinary, and the read needs the one replica that has accepted
  hold = [](size_t, size_t, const Message&) { return true; };
  EXPECT_TRUE(absl::IsUnavailable(cluster.Ask(a, PutOf("x")).status));
  hold = [](size_t, size_t, const Message& message) { return IsAccept(message); };
  EXPECT_TRUE(absl::IsUnknown(cluster.Ask(a, AddOf(1)).status));
  hold = nullptr;
  EXPECT_EQ(Get(a), "1");
}

TEST_F(RegisterTraces, AnAnswerOfAnotherKindIsNone) {
  hold = [](size_t, size_t, const Message& message) {
    return std::holds_alternative<peer::ForwardReply>(message.body);
  };
  Put(a, "so that B forwards");
  PutLater(b, "x");
  cluster.Run(Millis(50));
  held.at(0).second.message.body = peer::ForwardReply{{.result = GetResult{}}};
  Release();
  cluster.Run(Millis(50));
  EXPECT_TRUE(late && absl::IsUnknown(*late));
}

TEST_F(RegisterTraces, APromiseOutlivesAllStoresThatMadeIt) {
  const Timestamp ballot = BallotIn(1000);
  hold = [&](size_t, size_t, const Message& message) {
    return std::holds_alternative<peer::Reach>(message.body);
  };
  ASSERT_TRUE(Promises(b, ballot) && Promises(c, ballot));
  for (const size_t node : {b, c, a}) {
    LoseStore(node);
    hold = nullptr;
    EXPECT_EQ(Ask(node, peer::Read{}).result, peer::VoteResult::kAbstains);
    ASSERT_TRUE(GetsVote(node));
    Restart(node);
    EXPECT_FALSE(Promises(node, ballot));
  }
}

TEST_F(RegisterTraces, AnswersOfALostStoreDoNotCount) {
  hold = [&](size_t from, size_t to, const Message& message) {
    return (to == b && IsAccept(message)) ||
           (from == c && std::holds_alternative<peer::StoreReply>(message.body));
  };
  PutLater(a, "x");
  cluster.Run(Millis(50));
  std::erase_if(held, [&](const auto& each) { return each.first != a; });
  ASSERT_EQ(held.size(), 1U);
  cluster.node(a).Push(
      FromPeer{cluster.node(c).id(), cluster.core(c).mark(), {0, peer::Reach{.votes = false, .asks = 1}}});
  Release();
  cluster.Run(Millis(50));
  EXPECT_EQ(late, std::nullopt);
}

TEST_F(RegisterTraces, WhoForgotWaitsForEveryMemberThatMayPropose) {
  Registers five(5);
  five.hold = [&](size_t, size_t to, const Message& message) {
    return to == five.a && std::holds_alternative<peer::Reach>(message.body);
  };
  five.LoseStore(five.c);
  EXPECT_FALSE(five.GetsVote(five.c));
  five.hold = nullptr;
  EXPECT_TRUE(five.GetsVote(five.c));
}

TEST_F(RegisterTraces, TwoOfFiveCatchUpTogether) {
  Registers five(5);
  five.Put(five.a, "x");
  five.LoseStore(five.a);
  five.LoseStore(five.b);
  EXPECT_EQ(five.Get(five.a), "x");
  EXPECT_TRUE(five.GetsVote(five.a) && five.GetsVote(five.b));
}

TEST_F(RegisterTraces, AMajorityOfLostStoresClosesUntilThatIsAccepted) {
  const uint64_t version = Put(a, "x");
  cluster.Run(Seconds(1));
  LoseStore(a);
  LoseStore(b);
  EXPECT_FALSE(GetsVote(a));
  Restart(a);
  EXPECT_FALSE(GetsVote(a));
  EXPECT_TRUE(cluster.core(a).voter_recovery().closed());
  EXPECT_EQ(Get(c), "UNAVAILABLE");
  EXPECT_TRUE(absl::IsUnavailable(cluster.Ask(c, ScanCall{.keyspace = "r"}).status));
  cluster.node(a).Push(AcceptLoss{});
  ASSERT_TRUE(GetsVote(a) && GetsVote(b));
  EXPECT_EQ(Get(c), "x");
  EXPECT_GT(Put(c, "y"), version);
}

TEST_F(RegisterTraces, TheAcceptedLossOfAnOnlyReplicaOutlastsANewLayout) {
  ScriptedCluster single({.keyspaces = {{.name = "r", .n = 1, .conflict = ConflictRule::kLinearizable}}});
  single.Run(Seconds(1));
  single.node(0).LoseDisk();
  single.Start(0);
  ASSERT_TRUE(single.RunUntil([&] { return single.core(0).voter_recovery().closed(); }));
  single.SetFilter(
      [](size_t, size_t, const Message& sent) { return !std::holds_alternative<peer::Reach>(sent.body); });
  single.node(0).Push(AcceptLoss{});
  single.Run(Millis(10));
  single.RenewVoters();
  single.Run(Millis(100));
  ASSERT_TRUE(single.core(0).voter_recovery().abstains());
  single.SetFilter(nullptr);
  EXPECT_TRUE(single.RunUntil([&] { return !single.core(0).voter_recovery().abstains(); }, Seconds(30)));
}

TEST_F(RegisterTraces, AnAcceptedLossOfTwoStoresOutlastsANewLayout) {
  Put(a, "x");
  cluster.Run(Seconds(1));
  LoseStore(a);
  LoseStore(b);
  ASSERT_TRUE(cluster.RunUntil([&] { return cluster.core(a).voter_recovery().closed(); }));
  hold = [](size_t, size_t, const Message& sent) { return std::holds_alternative<peer::Reach>(sent.body); };
  cluster.node(a).Push(AcceptLoss{});
  cluster.Run(Millis(10));
  cluster.RenewVoters();
  cluster.Run(Millis(100));
  ASSERT_TRUE(cluster.core(a).voter_recovery().abstains());
  hold = nullptr;
  ASSERT_TRUE(GetsVote(a) && GetsVote(b));
  EXPECT_EQ(Get(c), "x");
}

TEST_F(RegisterTraces, AcceptedDamageOpensNoKeysThatHaveOtherReplicas) {
  Put(a, "x");
  LoseStore(b);
  cluster.Kill(a);
  cluster.node(a).RebuildStore();
  cluster.node(a).MarkDamageAccepted();
  cluster.Start(a);
  cluster.Run(Millis(50));
  EXPECT_FALSE(GetsVote(a));
  EXPECT_TRUE(cluster.core(a).voter_recovery().closed());
}

TEST_F(RegisterTraces, AnOlderCopyOfADiskIsNoticed) {
  Put(a, "old");
  cluster.Run(Seconds(2));
  Engine& disk = cluster.node(b).engine();
  const EngineWrite voter = {Table::kMeta, "voter",
                             std::make_shared<const std::string>(*disk.Get(Table::kMeta, "voter"))};
  Put(a, "new");
  cluster.Run(Millis(50));
  cluster.Kill(b);
  ASSERT_TRUE(disk.Apply({&voter, 1}, Durability::kDisk, "").ok());
  cluster.Kill(a);
  cluster.Start(b);
  cluster.Run(Millis(50));
  EXPECT_EQ(Get(b), "UNAVAILABLE");
  cluster.Start(a);
  ASSERT_TRUE(cluster.RunUntil([&] { return cluster.core(b).steps().older_copy; }));
  cluster.Kill(b);
  cluster.node(b).FillAnew();
  cluster.Start(b);
  EXPECT_TRUE(GetsVote(b));
}

// The spare node takes the place of C, and stays at the beginning of its fetching.
struct MovingRegisters : RegisterTraces {
  void BeginMove(bool paused = true) {
    Layout next = cluster.view().layout;
    next.members[c].id = cluster.node(spare).id();
    std::ranges::sort(next.members, {}, &Member::id);
    cluster.node(spare).Push(ControlMoves{.paused = paused});
    cluster.BeginMove(next);
    cluster.Run(Millis(50));
  }

  // The spare has its rows but no vote yet. Then b loses its store, and c, which is leaving, is killed.
  void LoseTwoVotersDuringAMove() {
    Put(a, "x");
    hold = [&](size_t, size_t to, const Message& message) {
      return to == spare && std::holds_alternative<peer::Reach>(message.body);
    };
    BeginMove(/*paused=*/false);
    ASSERT_TRUE(cluster.RunUntil([&] { return cluster.core(spare).rebalance().synced(); }));
    LoseStore(b);
    cluster.Kill(c);
  }
};

TEST_F(MovingRegisters, EachLayoutNeedsItsMajority) {
  BeginMove();
  Put(a, "x");
  for (const size_t away : {c, spare}) {
    hold = [&](size_t, size_t to, const Message&) { return to == b || to == away; };
    EXPECT_EQ(Get(a), "UNAVAILABLE");
    EXPECT_TRUE(absl::IsUnavailable(cluster.Ask(a, PutOf("y")).status));
  }
}

TEST_F(MovingRegisters, APageNeedsAMajorityOfBothLayouts) {
  Put(a, "x");
  BeginMove();
  EXPECT_EQ(ScannedRows(cluster, a), "k=x");
  hold = [](size_t, size_t, const Message& message) {
    return std::holds_alternative<peer::Propose>(message.body);
  };
  EXPECT_EQ(ScannedRows(cluster, a), "UNAVAILABLE");
}

TEST_F(MovingRegisters, WhoIsBehindIsRefused) {
  const LayoutMark before = cluster.core(a).mark();
  BeginMove();
  EXPECT_EQ(Ask(b, peer::Prepare{.ballot = BallotIn(1)}, before).result, peer::VoteResult::kOtherLayout);
}

TEST_F(MovingRegisters, ARoundUnderWayBeginsAnew) {
  hold = [](size_t, size_t, const Message& message) {
    return std::holds_alternative<peer::Propose>(message.body);
  };
  PutLater(a, "x");
  cluster.Run(Millis(50));
  hold = nullptr;
  BeginMove();
  cluster.Run(Millis(100));
  EXPECT_EQ(late, absl::OkStatus());
}

TEST_F(MovingRegisters, AConfirmationFromUnderALaterLayoutDoesNotCount) {
  hold = [](size_t, size_t, const Message& message) {
    return std::holds_alternative<peer::StoreReply>(message.body);
  };
  PutLater(a, "x");
  cluster.Run(Millis(50));
  ASSERT_EQ(held.size(), 2U);
  for (auto& [to, input] : held) ++input.layout.fence;
  Release();
  cluster.Run(Millis(50));
  EXPECT_EQ(late, std::nullopt);
}

TEST_F(MovingRegisters, ANewReplicaInheritsPromises) {
  const Timestamp ballot = BallotIn(1000);
  ASSERT_TRUE(Promises(b, ballot) && Promises(c, ballot));
  BeginMove(/*paused=*/false);
  ASSERT_TRUE(cluster.RunUntil([&] { return !cluster.moving(); }));
  EXPECT_FALSE(Promises(spare, ballot));
}

// The status would advise accepting a loss for as long as the comparisons take.
TEST_F(MovingRegisters, ANewReplicaIsNoLongerClosedOnceALeavingVoterReturns) {
  ASSERT_NO_FATAL_FAILURE(LoseTwoVotersDuringAMove());
  hold = [&](size_t from, size_t, const Message& message) {
    return from == spare && std::holds_alternative<peer::CompareSums>(message.body);
  };
  ASSERT_TRUE(cluster.RunUntil([&] { return cluster.core(spare).voter_recovery().closed(); }));
  cluster.Start(c);
  cluster.Run(Seconds(2));
  EXPECT_FALSE(cluster.core(spare).voter_recovery().closed());
}

TEST_F(MovingRegisters, ANewReplicaAwaitsTheAnswerOfALeavingVoterThatIsUp) {
  ASSERT_NO_FATAL_FAILURE(LoseTwoVotersDuringAMove());
  hold = [&](size_t from, size_t to, const Message& message) {
    return from == c && to == spare && std::holds_alternative<peer::Reach>(message.body);
  };
  ASSERT_TRUE(cluster.RunUntil([&] { return cluster.core(spare).voter_recovery().closed(); }));
  cluster.Start(c);
  cluster.Run(Seconds(2));
  EXPECT_FALSE(cluster.core(spare).voter_recovery().closed());
}

TEST_F(MovingRegisters, SoDoesWhoStaysWhenReplicasGetFewer) {
  const Timestamp ballot = BallotIn(1000);
  ASSERT_TRUE(Promises(b, ballot) && Promises(c, ballot));
  Layout next = cluster.view().layout;
  next.keyspaces.back().n = 1;
  cluster.BeginMove(next);
  ASSERT_TRUE(cluster.RunUntilMoved());
  EXPECT_FALSE(Promises(a, ballot));
}

TEST_F(MovingRegisters, TheStableCutWaitsForAMemberThatHandsOver) {
  Put(a, "x");
  Layout next = cluster.view().layout;
  next.keyspaces.back().n = 2;
  cluster.BeginMove(next);
  cluster.Run(Millis(5));
  ASSERT_TRUE(
      cluster.RunUntil([&] { return cluster.core(a).steps().synced && cluster.core(b).steps().synced; }));
  const Timestamp undecided = BallotIn(1);
  ASSERT_TRUE(Accepts(c, undecided, "only here"));
  hold = [](size_t, size_t, const Message& message) {
    const auto* const rows = std::get_if<peer::CompareRows>(&message.body);
    return rows != nullptr && rows->give_only;
  };
  cluster.Run(Seconds(60));
  EXPECT_LT(cluster.core(c).replica().cuts().confirmed, undecided);
  hold = nullptr;
  EXPECT_TRUE(cluster.RunUntil([&] { return cluster.CutOfAll(a) > undecided; }));
}

TEST_F(MovingRegisters, ANewReplicaThatLosesItsStoreHasNoVote) {
  Put(a, "x");
  BeginMove(/*paused=*/false);
  ASSERT_TRUE(cluster.RunUntil([&] { return cluster.core(spare).steps().synced; }));
  LoseStore(spare);
  EXPECT_NE(Ask(spare, peer::Read{}).result, peer::VoteResult::kGranted);
  ASSERT_TRUE(cluster.RunUntilMoved() && GetsVote(spare));
  CutOff(a);
  EXPECT_EQ(Get(b), "x");
}

TEST_F(MovingRegisters, AnAbortKeepsWhatWasDecidedBesideALostStore) {
  BeginMove();
  Put(a, "x");
  LoseStore(a);
  cluster.AbortMove();
  ASSERT_TRUE(cluster.RunUntilMoved() && GetsVote(a));
  CutOff(b);
  EXPECT_EQ(Get(a), "x");
}

}  // namespace
}  // namespace gyre::cases
