// A lost store is streamed from the other replicas, beside writes and through crashes. Times are simulated.
#include <set>

#include "tests/cases/bulk.h"

namespace gyre::cases {
namespace {

struct RefillTest : testing::Test {
  static constexpr uint64_t kRows = 30'000;
  ScriptedCluster cluster;

  // Node 0 has lost its store, and is not started yet.
  void SetUp() override {
    const auto row_key_of = [&](int i) { return cluster.RowKeyOf(KeyOf(i)); };
    for (size_t node = 1; node < 3; ++node) SetRows(cluster, node, kRows, row_key_of, YoungRecord("v", 1));
    cluster.Kill(0);
    cluster.node(0).LoseDisk();
    cluster.Run(Millis(100));
  }
  bool IsFull() const { return !cluster.core(0).replica().refilling(); }
  uint64_t Streamed() const { return cluster.core(0).refilled().keys_received(); }
  uint64_t Repaired() const {
    return cluster.core(1).exchange().counters().records_sent +
           cluster.core(2).exchange().counters().records_sent;
  }
};

TEST_F(RefillTest, EachRowIsStreamedOnceFromBothReplicasAlsoFromFarAway) {
  SetRoundTrip(cluster, Millis(60));
  std::set<size_t> sources;
  cluster.SetFilter([&](size_t, size_t to, const Message& message) {
    if (std::holds_alternative<peer::FetchPage>(message.body)) sources.insert(to);
    return true;
  });
  cluster.Start(0);
  ASSERT_TRUE(cluster.RunUntil([&] { return IsFull(); }, Seconds(3)));
  EXPECT_EQ(Streamed(), kRows);
  EXPECT_EQ(Repaired(), 0U);
  EXPECT_EQ(sources, (std::set<size_t>{1, 2}));
  EXPECT_EQ(SumOfNode(cluster, 0), SumOfNode(cluster, 1));
}

TEST_F(RefillTest, ItGoesOnAfterACrashOfEitherSide) {
  SetRoundTrip(cluster, Millis(20));
  cluster.node(1).Push(ControlMoves{.bytes_per_second = 4 << 20});
  cluster.node(2).Push(ControlMoves{.bytes_per_second = 4 << 20});
  cluster.Start(0);
  ASSERT_TRUE(cluster.RunUntil([&] { return Streamed() > kRows / 3; }));
  cluster.Kill(1);
  ASSERT_TRUE(cluster.RunUntil([&] { return Streamed() > 2 * kRows / 3; }));
  const uint64_t before = Streamed();
  cluster.Kill(0);
  cluster.Start(0);
  cluster.Start(1);
  ASSERT_TRUE(cluster.RunUntil([&] { return IsFull(); }));
  EXPECT_LT(before + Streamed(), kRows + kRows / 20);
  EXPECT_EQ(Repaired(), 0U);
  EXPECT_EQ(SumOfNode(cluster, 0), SumOfNode(cluster, 1));
}

// A node that has lost its store asks for such a layout itself, to get its vote on layouts back.
TEST_F(RefillTest, ALayoutThatChangesNothingCostsNoPage) {
  SetRoundTrip(cluster, Millis(60));
  uint64_t rows_sent = 0;
  cluster.SetFilter([&](size_t, size_t, const Message& message) {
    if (const auto* page = std::get_if<peer::FetchPageReply>(&message.body)) rows_sent += page->rows.size();
    return true;
  });
  cluster.Start(0);
  ASSERT_TRUE(cluster.RunUntil([&] { return rows_sent > 0; }));
  ASSERT_EQ(Streamed(), 0U);
  cluster.node(0).Push(NewLayouts{{.view = *MakeView(SuccessorOf(cluster.view().layout))}});
  ASSERT_TRUE(cluster.RunUntil([&] { return Streamed() >= kRows; }));
  EXPECT_EQ(rows_sent, kRows);
}

TEST_F(RefillTest, ItWaitsForItsOwnDiskAndBlamesNoSource) {
  SetRoundTrip(cluster, Millis(20));
  cluster.Start(0);
  ASSERT_TRUE(cluster.RunUntil([&] { return Streamed() > 0; }));
  cluster.node(0).SetDiskFull(true);
  cluster.Run(Seconds(60));
  cluster.node(0).SetDiskFull(false);
  ASSERT_TRUE(cluster.RunUntil([&] { return IsFull(); }));
  EXPECT_EQ(Repaired(), 0U);
}

TEST_F(RefillTest, WhatNobodyStreamsIsLeftToAntiEntropy) {
  cluster.SetFilter([](size_t, size_t, const Message& message) {
    return !std::holds_alternative<peer::FetchPage>(message.body);
  });
  cluster.Start(0);
  ASSERT_TRUE(cluster.RunUntil([&] { return IsFull(); }, Seconds(300)));
  EXPECT_EQ(Streamed(), 0U);
  EXPECT_EQ(SumOfNode(cluster, 0), SumOfNode(cluster, 1));
}

}  // namespace
}  // namespace gyre::cases
