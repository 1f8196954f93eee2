// What takes long is told, by the node that coordinates a call and by each replica, under one name.
#include <gtest/gtest.h>

#include "storage/causal/record.h"
#include "tests/server/core/driven_node.h"

namespace gyre {
namespace {

struct SlowTest : NodeTest {
  void SetUp() override {
    limits.slow = Millis(500);
    NodeTest::SetUp();
  }
  // Of a client.
  void CallNow(gyre::Call call) {
    Step(ClientCall{{++tickets}, std::move(call), now.steady + Seconds(10), now.steady});
    Settle();
  }
  void FromB(OpId op, auto body) {
    Step(FromPeer{kB, {1}, {op, std::move(body)}, now.steady});
    Settle();
  }
  void Wait(int64_t ms) { now.steady = now.steady + Millis(ms); }
  SlowCall TheCall() {
    EXPECT_EQ(out.slow.size(), 1u);
    return out.slow.empty() ? SlowCall{} : std::get<SlowCall>(std::exchange(out.slow, {})[0]);
  }
  SlowRow TheRow() {
    EXPECT_EQ(out.slow.size(), 1u);
    return out.slow.empty() ? SlowRow{} : std::get<SlowRow>(std::exchange(out.slow, {})[0]);
  }
  // Of what A asked the others last.
  OpId OpAsked() { return sent.at(0).message.op; }
};

const RecordBytes kRecord = Encoded(RecordOf("v", kB, Timestamp(1)));

TEST_F(SlowTest, APutThatWaitsForItsReplicasIsToldOfWithItsKey) {
  CallNow(PutCall{.keyspace = "default", .key = "k", .value = "v"});
  const OpId op = OpAsked();
  Wait(100);
  Commit();
  EXPECT_TRUE(out.slow.empty());
  Wait(399);
  Answer(kB, op, peer::StoreReply{.code = absl::StatusCode::kUnavailable});
  EXPECT_TRUE(out.slow.empty());
  Wait(1);
  Answer(kC, op, peer::StoreReply{});
  const SlowCall call = TheCall();
  EXPECT_EQ(call.operation, Operation::kPut);
  EXPECT_EQ(call.request, (RequestId{kA, op}));
  EXPECT_EQ(call.forwarded, std::nullopt);
  EXPECT_EQ(call.keyspace, "default");
  EXPECT_EQ(call.key, "k");
  EXPECT_EQ(call.took.count(), Millis(500).count());
  EXPECT_EQ(call.code, absl::StatusCode::kOk);
}

TEST_F(SlowTest, WhatTakesLessIsNot) {
  CallNow(PutCall{.key = "k", .value = "v"});
  const OpId op = OpAsked();
  Wait(499);
  Commit();
  Answer(kB, op, peer::StoreReply{});
  EXPECT_TRUE(Reply().status.ok());
  EXPECT_TRUE(out.slow.empty());
}

TEST_F(SlowTest, ACallThatFailsIsToldOfWithItsCode) {
  CallNow(GetCall{.key = "k"});
  Wait(10'000);
  Tick();
  Settle();
  const SlowCall call = TheCall();
  EXPECT_EQ(call.operation, Operation::kGet);
  EXPECT_EQ(call.key, "k");
  EXPECT_EQ(call.took.count(), Seconds(10).count());
  EXPECT_EQ(call.code, Reply().status.code());
  EXPECT_NE(call.code, absl::StatusCode::kOk);
}

TEST_F(SlowTest, ACallOfAnotherNodesClientHasBothNames) {
  FromB(77, peer::Forward{PutCall{.key = "k", .value = "v"}, Seconds(10)});
  const OpId op = OpAsked();
  Wait(600);
  Commit();
  ASSERT_EQ(out.slow.size(), 1u);  // its own row
  EXPECT_EQ(TheRow().request, (RequestId{kA, op}));
  Answer(kC, op, peer::StoreReply{});
  const SlowCall call = TheCall();
  EXPECT_EQ(call.request, (RequestId{kA, op}));
  EXPECT_EQ(call.forwarded, (RequestId{kB, 77}));
}

TEST_F(SlowTest, AReplicaTellsOfItsStoreByTheCoordinatorsName) {
  FromB(5, peer::StoreRow{.row_key = RowKeyOf("k"), .record = kRecord});
  Wait(700);
  Commit();
  const SlowRow row = TheRow();
  EXPECT_EQ(row.request, (RequestId{kB, 5}));
  EXPECT_EQ(row.work, SlowRow::Work::kStore);
  EXPECT_EQ(row.row_key, RowKeyOf("k"));
  EXPECT_EQ(row.took.count(), Millis(700).count());
}

TEST_F(SlowTest, AHintIsToldOfByTheKeyOfItsRow) {
  FromB(5, peer::StoreRow{.row_key = RowKeyOf("k"), .record = kRecord, .hint_for = kC});
  Wait(700);
  Commit();
  EXPECT_EQ(TheRow().row_key, RowKeyOf("k"));
}

TEST_F(SlowTest, AReplicaTellsOfAFetchWhoseReadTookLong) {
  Step(FromPeer{kB, {1}, {6, peer::FetchRow{.row_key = RowKeyOf("k")}}, now.steady});
  Wait(800);  // between the read and its answer
  Settle();
  const SlowRow row = TheRow();
  EXPECT_EQ(row.work, SlowRow::Work::kFetch);
  EXPECT_EQ(row.took.count(), Millis(800).count());
}

TEST_F(SlowTest, AReplicaTellsOfAPageOfAScan) {
  Step(FromPeer{kB, {1}, {6, peer::FetchPage{.after = RowKeyOf("a"), .end = RowKeyOf("b")}}, now.steady});
  Wait(900);
  Settle();
  EXPECT_EQ(TheRow().work, SlowRow::Work::kPage);
}

TEST_F(SlowTest, WhatIsNoPartOfACallIsNotToldOf) {
  FromB(OfKind(OpKind::kExchange, 5), peer::StoreRow{.row_key = RowKeyOf("k"), .record = kRecord});
  FromB(0, peer::StoreRow{.row_key = RowKeyOf("l"), .record = kRecord, .repair = true});
  Wait(700);
  Commit();
  EXPECT_TRUE(out.slow.empty());
}

TEST_F(SlowTest, ZeroTellsOfNothing) {
  limits.slow = {};
  Restart(std::nullopt);
  CallNow(PutCall{.key = "k", .value = "v"});
  const OpId op = OpAsked();
  Wait(5000);
  Commit();
  Answer(kB, op, peer::StoreReply{});
  EXPECT_TRUE(Reply().status.ok());
  EXPECT_TRUE(out.slow.empty());
}

TEST_F(SlowTest, ARepliesOperationAndQuorumAreSaid) {
  CallNow(GetCall{.key = "k", .r = ReplicaCount{ReplicaCount::How::kOne}});
  ASSERT_EQ(out.replies.size(), 1u);
  EXPECT_EQ(out.replies[0].operation, Operation::kGet);
  EXPECT_EQ(out.replies[0].quorum, ReplicaCount::How::kOne);
  EXPECT_EQ(out.replies[0].arrived, now.steady);
  out.replies.clear();
  CallNow(ScanCall{.cursor = "nonsense"});
  ASSERT_EQ(out.replies.size(), 1u);
  EXPECT_EQ(out.replies[0].operation, Operation::kScan);
  EXPECT_EQ(out.replies[0].quorum, std::nullopt);
}

}  // namespace
}  // namespace gyre
