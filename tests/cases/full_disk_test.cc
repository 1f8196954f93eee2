// Which calls succeed at each stage of the space budget, and what the others are told.
#include <gmock/gmock.h>

#include "tests/cases/registers.h"

namespace gyre::cases {
namespace {

struct FullDisk : testing::Test, Registers {
  using enum StoreHealth::Takes;

  void Limit(const std::vector<size_t>& nodes, StoreHealth::Takes takes) {
    for (const size_t node : nodes)
      cluster.node(node).Push(StoreHealth{absl::ResourceExhaustedError("the disk is full"), takes, true});
    cluster.Run(Millis(10));
  }
  absl::Status Delete(const std::string& keyspace) {
    return cluster.Ask(a, DeleteCall{.keyspace = keyspace, .key = "k"}).status;
  }
  static void ExpectRefusal(const absl::Status& status, const std::string& ending) {
    EXPECT_EQ(status.code(), absl::StatusCode::kResourceExhausted);
    EXPECT_THAT(std::string(status.message()),
                testing::AllOf(testing::HasSubstr("disk"), testing::EndsWith(ending)));
  }
};

TEST_F(FullDisk, ALinearizablePutIsRefusedBeforeAnyReplicaStoresIt) {
  Put(a, "old");
  Limit({b, c}, kRepairs);
  const uint64_t begun_ms = NowMs();
  ExpectRefusal(cluster.Ask(a, PutOf("new")).status, "nothing was changed");
  EXPECT_LT(NowMs() - begun_ms, 100U);
  EXPECT_EQ(Get(a), "old");
}

TEST_F(FullDisk, ARefusedRetryDoesNotDenyItsFirstAttempt) {
  Limit(replicas, kRepairs);
  PutCall add = AddOf(1);
  add.retry = true;
  ExpectRefusal(cluster.Ask(a, add).status, "an earlier attempt may have taken effect");

  for (const size_t node : replicas)
    cluster.node(node).Push(StoreHealth{absl::UnavailableError("I/O error")});
  cluster.Run(Millis(10));
  EXPECT_THAT(std::string(cluster.Ask(a, add).status.message()), testing::EndsWith("may have taken effect"));
}

TEST_F(FullDisk, AMajorityWithRoomDecidesForAFullCoordinator) {
  Limit({a}, kNothing);
  EXPECT_EQ(cluster.Ask(a, PutOf("new")).status, absl::OkStatus());
  EXPECT_EQ(Get(a), "new");
}

TEST_F(FullDisk, AShrinkingPutAndADeleteUseTheRoomOfDeletes) {
  Put(a, "12");
  Limit(replicas, kDeletes);
  EXPECT_EQ(cluster.Ask(a, PutOf("1")).status, absl::OkStatus());
  PutLater(a, "123");
  EXPECT_EQ(Delete("r"), absl::OkStatus());
  ASSERT_TRUE(cluster.RunUntil([&] { return late.has_value(); }));
  ExpectRefusal(*late, "nothing was changed");
  EXPECT_EQ(Get(a), "absent");
}

TEST_F(FullDisk, APutDoesNotJoinTheRoundOfADelete) {
  Put(a, "old");
  Limit(replicas, kDeletes);
  hold = [](size_t, size_t, const Message& message) {
    return std::holds_alternative<peer::Vote>(message.body);
  };
  cluster.AskLater(a, DeleteCall{.keyspace = "r", .key = "k"}, [](const CallResult&) {}, Seconds(5));
  ASSERT_TRUE(cluster.RunUntil([&] { return !held.empty(); }));
  PutLater(a, "newer");
  cluster.Run(Millis(10));
  hold = nullptr;
  Release();
  ASSERT_TRUE(cluster.RunUntil([&] { return late.has_value(); }));
  ExpectRefusal(*late, "nothing was changed");
  EXPECT_EQ(Get(a), "absent");
}

TEST_F(FullDisk, AReadThatNeedsARoundUsesTheRoomOfDeletes) {
  Put(a, "old");
  ASSERT_TRUE(Accepts(b, BallotIn(1), std::string(100, 'n')));
  Limit(replicas, kDeletes);
  CutOff(c);
  EXPECT_EQ(Get(a), std::string(100, 'n'));
}

TEST_F(FullDisk, DeletesAreRefusedBeforeTheTombstonesOfOtherReplicas) {
  Put(a, "1");
  cluster.Put(a, {.key = "k", .value = "v"});
  cluster.Run(Millis(50));
  Limit(replicas, kTombstones);
  ExpectRefusal(Delete("r"), "nothing was changed");
  ExpectRefusal(Delete("default"), "the disk is full");
  EXPECT_EQ(Get(a), "1");

  Limit({a, b}, kDeletes);
  EXPECT_EQ(Delete("r"), absl::OkStatus());
  EXPECT_EQ(Delete("default"), absl::OkStatus());
  cluster.Run(Millis(50));
  Limit(replicas, kErasures);
  EXPECT_TRUE(
      cluster.RunUntil([&] { return cluster.RowsOnDisk(a) + cluster.RowsOnDisk(c) == 0; }, Seconds(120)));
}

TEST_F(FullDisk, APutThatNoQuorumCanStoreIsRefusedAndStoredNowhere) {
  const size_t rows = cluster.RowsOnDisk(a);
  Limit({b, c}, kRepairs);
  const absl::Status status = cluster.Ask(a, PutCall{.key = "k", .value = "v"}).status;
  EXPECT_EQ(status.code(), absl::StatusCode::kResourceExhausted);
  EXPECT_THAT(std::string(status.message()), testing::HasSubstr("the disk is full"));
  EXPECT_EQ(cluster.RowsOnDisk(a), rows);
}

}  // namespace
}  // namespace gyre::cases
