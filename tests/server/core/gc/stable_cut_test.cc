// The stable cut of one node among three: what raises it, what holds it back, and what it forbids.
#include "server/core/gc/stable_cut.h"

#include "tests/server/core/driven_node.h"

namespace gyre {
namespace {

constexpr Timestamp kNow = Timestamp::FromMillis(kWallMs);

struct StableCutTest : NodeTest {
  OpId said = 0;

  // What B and C say of themselves.
  void Say(NodeId from, const peer::CutReport& report, uint64_t wall_ms = 0) {
    const peer::Heartbeat heartbeat = {report, {.wall_ms = wall_ms == 0 ? node->TimeMs(now) : wall_ms}};
    Step(FromPeer{from, {1}, {++said, heartbeat}});
  }
  void BothSay(const peer::CutReport& report, uint64_t wall_ms = 0) {
    Say(kB, report, wall_ms);
    Say(kC, report, wall_ms);
  }
  void Run(Duration time) {
    for (Instant end = now.steady + time; now.steady < end;) {
      now.steady = now.steady + Millis(100);
      now.wall_ms += 100;
      Tick();
      Commit();
    }
  }
  const Cuts& Held() const { return node->replica().cuts(); }
  // A holds `cut`, as all others do.
  void Hold(Timestamp cut) {
    cuts = {.confirmed = cut, .cut = cut};
    Restart(std::nullopt);
    BothSay({.ready = cut, .confirmed = cut, .exchanged = cut, .cut = cut, .gc_watermark = cut});
    Run(Seconds(2));
    ASSERT_EQ(Held().gc_watermark, cut);
  }
  RecordBytes Tombstone(NodeId by, Timestamp counter) {
    Record record;
    record.seen.Add({{by.value, 1}, counter});
    return Encoded(record);
  }
  absl::StatusCode Store(peer::StoreRow row) {
    Answer(kB, 77, std::move(row));
    Commit();
    for (const Outbox::Send& send : Sent()) {
      if (send.message.op == 77) return std::get<peer::StoreReply>(send.message.body).code;
    }
    return absl::StatusCode::kInternal;
  }
};

TEST_F(StableCutTest, ItConfirmsWhatAllAreReadyForAndTellsItWhenItIsDurable) {
  const Timestamp ready(kNow.bits() - Timestamp::FromMillis(5000).bits());
  BothSay({.ready = ready});
  for (int i = 0; i < 20; ++i) {
    now.steady = now.steady + Millis(100);
    Tick();
    Settle();
  }
  EXPECT_EQ(Held().confirmed, ready);
  EXPECT_EQ(out.cuts->confirmed, ready);
  EXPECT_EQ(cut_said.confirmed, Timestamp());
  Commit();
  Run(Seconds(1));
  EXPECT_EQ(cut_said.confirmed, ready);
}

TEST_F(StableCutTest, ItIsNotReadyForItsOwnPresent) {
  Run(Seconds(2));
  EXPECT_LE(cut_said.ready, Timestamp::FromMillis(now.wall_ms - limits.drift_ms));
  EXPECT_GT(cut_said.ready, Timestamp());
}

TEST_F(StableCutTest, AMemberThatHasSaidNothingHoldsItBack) {
  Say(kB, {.ready = kNow});
  Run(Seconds(3));
  EXPECT_EQ(Held().confirmed, Timestamp());
  ASSERT_EQ(node->gc_blockers().size(), 1u);
  EXPECT_EQ(node->gc_blockers()[0].node, kC);
}

TEST_F(StableCutTest, AMemberThatIsAwayIsNamed) {
  BothSay({.ready = kNow});
  Step(PeerDown{kC});
  Run(Seconds(2));
  const GcBlocker expected = {kC, "it is down"};
  EXPECT_EQ(node->gc_blockers(), std::vector{expected});
}

TEST_F(StableCutTest, OnlyWrongClocksAndAbortedJoinsAreNotRoutine) {
  using Kind = GcBlocker::Kind;
  const auto expect_blocker = [&](NodeId id, Kind kind, const char* why) {
    Run(Seconds(2));
    const auto& blockers = node->gc_blockers();
    const auto found = std::ranges::find(blockers, id, &GcBlocker::node);
    ASSERT_NE(found, blockers.end()) << why;
    EXPECT_EQ(found->kind, kind) << why;
    EXPECT_TRUE(found->why.starts_with(why)) << found->why;
  };
  Say(kB, {.ready = kNow});
  Say(kC, {.confirmed = Timestamp::FromMillis(kNow.millis() - 600'000)});
  expect_blocker(kC, Kind::kRoutine, "it has started after a long stop");
  Say(kC, {.ready = kNow}, kWallMs - 600'000);
  expect_blocker(kC, Kind::kClockBehind, "its clock is behind");
  Say(kC, {.confirmed = kNow.PlusMillis(600'000)});
  expect_blocker(kC, Kind::kCutInFuture, "it has confirmed a time in the future");
  Layouts layouts = node->layouts();
  layouts.turned_back = {NodeId{9}};
  Step(NewLayouts{layouts});
  expect_blocker(NodeId{9}, Kind::kJoinAborted, "its join was aborted");
}

// What only it has would pass for old below a cut that rose meanwhile.
TEST_F(StableCutTest, ItRestsWhileSomebodyWhoHasLeftMayHaveWhatNobodyElseHas) {
  Layouts layouts = node->layouts();
  layouts.leaving = {NodeId{9}};
  Step(NewLayouts{layouts});
  BothSay({.ready = kNow});
  Run(Seconds(3));
  EXPECT_EQ(Held().confirmed, Timestamp());
  ASSERT_EQ(node->gc_blockers().size(), 1u);
  EXPECT_EQ(node->gc_blockers()[0].node, NodeId{9});
  layouts.leaving.clear();
  Step(NewLayouts{layouts});
  Run(Seconds(3));
  EXPECT_EQ(Held().confirmed, kNow);
}

TEST_F(StableCutTest, AnOperationThatBeganBeforeIsAwaited) {
  BothSay({.ready = kNow});
  Call(PutCall{.key = "k", .value = "v"}, Seconds(3));  // nobody confirms it
  Sent();
  Run(Seconds(2));
  EXPECT_EQ(Held().confirmed, Timestamp());
  Run(Seconds(3));
  EXPECT_EQ(Held().confirmed, kNow);
}

// The put is newer than the cut, but its record may carry an older sibling.
TEST_F(StableCutTest, AnOperationThatBeganWhenItWasAlreadyReadyIsAwaitedToo) {
  Run(Seconds(4));
  ASSERT_GT(cut_said.ready, kNow);
  Call(PutCall{.key = "k", .value = "v"}, Seconds(3));  // nobody confirms it
  BothSay({.ready = kNow});
  Run(Seconds(2));
  EXPECT_EQ(Held().confirmed, Timestamp());
  Run(Seconds(3));
  EXPECT_EQ(Held().confirmed, kNow);
}

// The lease shows that it has just run, but that was with the same clock.
TEST_F(StableCutTest, AStartFarAfterItsLastCutGivesItsClockTimeToBeCorrected) {
  cuts = {.confirmed = Timestamp::FromMillis(kNow.millis() - 3'600'000)};
  Restart(ActorState{.leased_counter = kNow});
  Run(Seconds(34));
  EXPECT_EQ(cut_said.ready, Timestamp());
  Run(Seconds(4));
  EXPECT_GT(cut_said.ready, kNow);
}

TEST_F(StableCutTest, ItIsNotReadyForTheTimeOfAWriteUnderWay) {
  Call(PutCall{.key = "k", .value = "v"}, Seconds(6));  // nobody confirms it
  Run(Seconds(5));
  EXPECT_LE(cut_said.ready, kNow);
  Run(Seconds(4));
  EXPECT_GT(cut_said.ready, kNow);
}

TEST_F(StableCutTest, AHintWithDataHoldsItBackAndAMarkerDoesNot) {
  Step(PeerDown{kC});
  BothSay({.ready = kNow});
  EXPECT_EQ(Store({.row_key = RowKeyOf("k"), .record = EmptyRecord(), .hint_for = kC}),
            absl::StatusCode::kOk);
  Run(Seconds(2));
  EXPECT_EQ(Held().confirmed, kNow);
  BothSay({.ready = Timestamp(kNow.bits() + 5)});
  EXPECT_EQ(Store({.row_key = RowKeyOf("k"),
                   .record = Encoded(RecordOf("v", kB, Timestamp(kNow.bits() + 9))),
                   .hint_for = kC}),
            absl::StatusCode::kOk);
  Run(Seconds(2));
  EXPECT_EQ(Held().confirmed, kNow);
}

TEST_F(StableCutTest, AfterItsPromiseItTakesNoHintThatHoldsAnythingBelow) {
  BothSay({.ready = kNow});
  Run(Seconds(2));
  ASSERT_EQ(Held().confirmed, kNow);
  EXPECT_EQ(Store({.row_key = RowKeyOf("k"), .record = Encoded(RecordOf("v", kB, kNow)), .hint_for = kC}),
            absl::StatusCode::kFailedPrecondition);
  EXPECT_EQ(
      Store({.row_key = RowKeyOf("k"), .record = Encoded(RecordOf("v", kB, kNow.Next())), .hint_for = kC}),
      absl::StatusCode::kOk);
  // As a replica from a replica it takes it.
  EXPECT_EQ(Store({.row_key = RowKeyOf("j"), .record = Encoded(RecordOf("v", kB, kNow))}),
            absl::StatusCode::kOk);
}

TEST_F(StableCutTest, AfterItsPromiseItMintsAboveIt) {
  cuts = {.confirmed = kNow.PlusMillis(100), .cut = Timestamp()};
  Restart(std::nullopt);
  Put({.key = "k", .value = "v"});
  EXPECT_GT(OnDisk("k").seen.Max(), cuts.confirmed);
}

TEST_F(StableCutTest, WhatAllHaveExchangedItHoldsOnceThatIsDurable) {
  BothSay({.ready = kNow, .confirmed = kNow, .exchanged = kNow});
  Run(Seconds(2));
  ASSERT_EQ(Held().confirmed, kNow);
  EXPECT_EQ(Held().cut, Timestamp());  // this node has not compared since
  EXPECT_EQ(Held().gc_watermark, Timestamp());
  EXPECT_EQ(cut_said.exchanged, Timestamp());
}

TEST_F(StableCutTest, ARecordEntirelyBelowItThatWasReadUnderALowerOneIsNoNews) {
  Hold(Timestamp(1000));
  EXPECT_EQ(Store({.row_key = RowKeyOf("k"),
                   .record = Encoded(RecordOf("old", kB, Timestamp(900))),
                   .cut = Timestamp(999)}),
            absl::StatusCode::kOutOfRange);
  EXPECT_TRUE(OnDisk("k").empty());
  EXPECT_EQ(Store({.row_key = RowKeyOf("k"),
                   .record = Encoded(RecordOf("live", kB, Timestamp(900))),
                   .cut = Timestamp(1000)}),
            absl::StatusCode::kOk);
  EXPECT_EQ(OnDisk("k").versions.size(), 1u);
}

// Stored without the old value, its version vector would delete that value on the other replicas.
TEST_F(StableCutTest, ALateRecordWithAnOldSiblingIsRefusedAsAWhole) {
  Hold(Timestamp(1000));
  Record late = RecordOf("old", kB, Timestamp(900));
  ApplyPut(late, {.dot = {{kC.value, 1}, Timestamp(2000)}, .value = "new"},
           std::make_unique<CausalContext>().get());
  ASSERT_EQ(late.versions.size(), 2u);
  EXPECT_EQ(Store({.row_key = RowKeyOf("k"), .record = Encoded(late), .cut = Timestamp()}),
            absl::StatusCode::kOutOfRange);
  EXPECT_TRUE(OnDisk("k").empty());
  EXPECT_EQ(Store({.row_key = RowKeyOf("k"), .record = Encoded(late), .cut = Timestamp(1000)}),
            absl::StatusCode::kOk);
  EXPECT_EQ(OnDisk("k"), late);
  EXPECT_EQ(node->replica().rows_healed(), 1u);
}

TEST_F(StableCutTest, AFullReplicaKeepsWhatAPeerWithAHigherCutLacks) {
  const Record milk = RecordOf("milk", kB, Timestamp(900));
  disk[RowKeyOf("k")] = Encoded(milk);
  Hold(Timestamp(1000));
  EXPECT_EQ(Store({.row_key = RowKeyOf("k"), .record = EmptyRecord(), .cut = Timestamp(2000)}),
            absl::StatusCode::kOk);
  EXPECT_EQ(OnDisk("k"), milk);
  EXPECT_EQ(node->replica().rows_healed(), 0u);
}

TEST_F(StableCutTest, WhatAllHoldIsCollectedAtEveryMerge) {
  Hold(Timestamp(1000));
  EXPECT_EQ(
      Store({.row_key = RowKeyOf("k"), .record = Tombstone(kB, Timestamp(900)), .cut = Timestamp(1000)}),
      absl::StatusCode::kOk);
  EXPECT_EQ(disk[RowKeyOf("k")], nullptr);
}

TEST_F(StableCutTest, AnOwnDotBelowItDoesNotEndTheActor) {
  Hold(Timestamp(1000));
  const Actor self = node->replica().clock().actor();
  Record own;
  own.seen.Add({self, Timestamp(900)});
  Store({.row_key = RowKeyOf("k"), .record = Encoded(own), .cut = Timestamp(1000)});
  EXPECT_FALSE(node->replica().clock().retire_pending());
}

TEST_F(StableCutTest, AFillingNodeHoldsNoneAndSaysSo) {
  filling = true;
  cuts = {.confirmed = Timestamp(400), .cut = Timestamp(400)};  // it did
  Restart(std::nullopt);
  BothSay({.ready = kNow, .confirmed = kNow, .exchanged = kNow, .cut = kNow, .gc_watermark = Timestamp(500)});
  Run(Seconds(2));
  EXPECT_TRUE(cut_said.incomplete);
  EXPECT_EQ(cut_said.cut, Timestamp());
  EXPECT_EQ(node->replica().row_cuts().ForRead(""), Timestamp());
  EXPECT_EQ(Held().full, kNow);
  // What was known to all others before is no news to it either.
  EXPECT_EQ(Store({.row_key = RowKeyOf("k"),
                   .record = Encoded(RecordOf("old", kB, Timestamp(900))),
                   .cut = Timestamp()}),
            absl::StatusCode::kOutOfRange);
}

TEST_F(StableCutTest, NewsThatWasOvertakenIsNone) {
  Say(kB, {.ready = Timestamp(7)});
  Step(FromPeer{kB, {1}, {said, peer::Heartbeat{.cuts = {.ready = Timestamp(3)}}}});
  Say(kC, {.ready = Timestamp(9)});
  Run(Seconds(2));
  EXPECT_EQ(Held().confirmed, Timestamp(7));
}

TEST_F(StableCutTest, NothingIsCollectedByACutFromTheFuture) {
  BothSay({.ready = kNow,
           .cut = Timestamp::FromMillis(kWallMs * 2),
           .gc_watermark = Timestamp::FromMillis(kWallMs * 2)});
  Run(Seconds(2));
  EXPECT_EQ(Held().gc_watermark, Timestamp());
}

TEST_F(StableCutTest, ANodeWhoseClockWentBackMintsAboveWhatOthersHaveConfirmed) {
  const Timestamp confirmed(kNow.bits() + Timestamp::FromMillis(60'000).bits());
  BothSay({.ready = confirmed, .confirmed = confirmed});
  Call(kPut);
  Commit();  // the second actor
  Commit();
  EXPECT_GT(OnDisk("k").seen.Max(), confirmed);
}

TEST_F(StableCutTest, ANodeThatLostItsStoreMintsNothingBeforeItHasHeardWhatWasPromised) {
  filling = true;
  Restart(std::nullopt);
  Call(PutCall{.key = "k", .value = "v"}, Seconds(5));
  for (const Outbox::Send& ask : Sent()) Answer(ask.to, ask.message.op, peer::FetchReply{});  // the quorum
  Say(kB, {.incomplete = true});
  Commit();
  EXPECT_TRUE(OnDisk("k").empty());
  const Timestamp confirmed(kNow.bits() + Timestamp::FromMillis(60'000).bits());
  Say(kC, {.ready = confirmed, .confirmed = confirmed});
  Commit();
  Commit();
  EXPECT_GT(OnDisk("k").seen.Max(), confirmed);
}

// A has heard of the cut 2000 during a refill, and has restarted before it took that cut.
TEST_F(StableCutTest, OnlyACutFromAfterItsRefillShowsThatANodeIsAnOlderCopy) {
  for (const Timestamp all : {Timestamp(2000), Timestamp(2001)}) {
    cuts = {.cut = Timestamp(1000), .all = Timestamp(1000), .excused = Timestamp(2000)};
    Restart(std::nullopt);
    Say(kB, {.cut = all, .gc_watermark = all});
    EXPECT_EQ(node->steps().older_copy, all > Timestamp(2000)) << all.bits();
  }
}

TEST_F(StableCutTest, WhereAllLostTheirStoresItMintsOnceAllHaveSaidSo) {
  filling = true;
  Restart(std::nullopt);
  Say(kB, {.incomplete = true});
  EXPECT_FALSE(Held().known);
  Say(kC, {.incomplete = true});
  EXPECT_TRUE(Held().known);
}

TEST_F(StableCutTest, WhatAMemberSaidIsForgottenWithItsLink) {
  BothSay({.ready = kNow});
  Step(PeerDown{kC});
  Step(PeerUp{kC});
  Run(Seconds(2));
  EXPECT_EQ(Held().confirmed, Timestamp());
  Say(kC, {.ready = kNow});
  Run(Seconds(2));
  EXPECT_EQ(Held().confirmed, kNow);
}

TEST_F(StableCutTest, ANodeWhoseClockIsOffHandsItsWritesOn) {
  BothSay({.ready = Timestamp(1)}, kWallMs - 60'000);
  Run(Seconds(2));
  BothSay({.ready = Timestamp(1)}, now.wall_ms - 60'000);  // Without a heartbeat, they would count as silent.
  EXPECT_TRUE(node->cluster_clock().is_off());
  Call(PutCall{.key = "k", .value = "v"});
  ASSERT_EQ(sent.size(), 1u);
  EXPECT_TRUE(std::holds_alternative<peer::Forward>(sent[0].message.body));
  // What was handed to it by another it coordinates, and so it does when it is alone.
  Sent();
  Answer(kB, 5, peer::Forward{PutCall{.key = "k", .value = "v"}, Seconds(1)});
  Commit();
  EXPECT_FALSE(OnDisk("k").empty());
}

}  // namespace
}  // namespace gyre
