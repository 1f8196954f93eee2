// Anti-entropy costs what differs: also far apart, and also within a large partition. Times are simulated.
#include <optional>
#include <set>
#include <utility>

#include "tests/cases/bulk.h"

namespace gyre::cases {
namespace {

uint64_t RowsListed(const ScriptedCluster& cluster) {
  uint64_t rows = 0;
  for (size_t node = 0; node < cluster.size(); ++node)
    rows += cluster.core(node).exchange().counters().records_compared;
  return rows;
}

TEST(RepairAtSize, ADistantReplicaThatMissedManyWritesDoesNotCostARoundTripForEachLeaf) {
  for (const size_t behind : {0, 2}) {  // it asks, or is asked
    ScriptedCluster cluster;
    SetRoundTrip(cluster, Millis(60));
    const auto row_key_of = [&](int i) { return cluster.RowKeyOf(KeyOf(i)); };
    for (size_t node = 0; node < 3; ++node) {
      if (node != behind) SetRows(cluster, node, 20'000, row_key_of, YoungRecord("v", 1));
    }
    // Up to ten seconds pass until the next round. Leaf by leaf it would take half an hour.
    EXPECT_TRUE(
        cluster.RunUntil([&] { return SumOfNode(cluster, behind) == SumOfNode(cluster, 1); }, Seconds(20)));
  }
}

TEST(RepairAtSize, AReplicaThatMissedWritesAllOverTheRingIsNotToldOfTheOldRows) {
  constexpr int kRows = 200'000;
  constexpr int kMissed = 10'000;
  for (const size_t behind : {0, 2}) {
    ScriptedCluster cluster;
    Record old;
    ApplyPut(old, {.dot = DotOf(1), .value = "old"}, nullptr);
    const auto row_key_of = [&](int i) { return cluster.RowKeyOf(KeyOf(i)); };
    const auto old_bytes = std::make_shared<const std::string>(EncodeRecord(old));
    for (size_t node = 0; node < 3; ++node) SetRows(cluster, node, kRows, row_key_of, old_bytes);
    ASSERT_TRUE(cluster.RunUntil([&] { return cluster.CutOfAll(0) > DotOf(1).counter; }));
    for (size_t node = 0; node < 3; ++node) {
      if (node != behind) SetRows(cluster, node, kMissed, row_key_of, YoungRecord("new", 1));
    }
    const RowHash right = SumOfNode(cluster, 1);
    ASSERT_TRUE(cluster.RunUntil([&] { return SumOfNode(cluster, behind) == right; }));
    EXPECT_LT(RowsListed(cluster), kMissed * 11U / 10);  // the leaves that differ have four times as many
  }
}

struct RepairOfAPartition : testing::Test {
  static constexpr int kRows = 40'000;
  ScriptedCluster cluster{{.keyspaces = {{.name = "orders", .partition = {.until = "/"}}}}};
  const uint32_t orders = cluster.view().Keyspace("orders")->id;

  std::string RowOf(int i) const { return MakeRowKey(orders, TokenOf("p/").value, "p/" + KeyOf(i)); }
  // Node 1 has newer values in three rows, and node 0 lacks one more.
  void SetUp() override {
    const auto row_key_of = [&](int i) { return RowOf(i); };
    for (size_t node = 0; node < 3; ++node)
      SetRows(cluster, node, node == 0 ? kRows - 1 : kRows, row_key_of, YoungRecord("old", 1));
    SetRows(cluster, 1, 3, [&](int i) { return RowOf(i * 11'111); }, YoungRecord("new", 2));
  }
};

TEST_F(RepairOfAPartition, OnlyTheBlocksThatDifferAreListed) {
  cluster.Quiesce();
  EXPECT_EQ(*cluster.node(2).Durable(RowOf(22'222)), *YoungRecord("new", 2));
  EXPECT_GT(RowsListed(cluster), 0U);
  EXPECT_LT(RowsListed(cluster), kRows / 2U);  // without blocks, two pairs list all rows
}

// The rows that differ stand for writes in flight: they reach all nodes when the first block is found
// unequal.
TEST_F(RepairOfAPartition, ABlockThatDiffersOnlyForAMomentIsNotListed) {
  std::set<std::pair<size_t, OpId>> about_blocks;
  bool arrived = false;
  cluster.SetFilter([&](size_t from, size_t to, const Message& message) {
    const auto* const sums = std::get_if<peer::CompareSums>(&message.body);
    if (sums != nullptr && !sums->edges.empty()) about_blocks.insert({from, message.op});
    const auto* const reply = std::get_if<peer::CompareSumsReply>(&message.body);
    const bool differs =
        reply != nullptr && !reply->unequal.empty() && about_blocks.contains({to, message.op});
    if (!differs || std::exchange(arrived, true)) return true;
    const auto row_key_of = [&](int i) { return RowOf(i); };
    for (size_t node = 0; node < 3; ++node) SetRows(cluster, node, kRows, row_key_of, YoungRecord("new", 2));
    return true;
  });
  cluster.Quiesce();
  EXPECT_TRUE(arrived);
  EXPECT_EQ(RowsListed(cluster), 0U);
}

// Two distant rows differ at the first comparison, so the second one spans the blocks between them.
// By then only a row in the middle differs, as if another write were in flight.
TEST_F(RepairOfAPartition, ABlockThatDiffersOnlyAtTheSecondComparisonIsLeftToALaterOne) {
  const auto write = [&](size_t node, int row) {
    SetRows(cluster, node, 1, [&](int) { return RowOf(row); }, YoungRecord("newer", 3));
  };
  cluster.Quiesce();
  const uint64_t listed_before = RowsListed(cluster);
  for (const int row : {0, 14'000}) write(1, row);
  std::set<OpId> about_blocks;
  int unequal_answers = 0;
  uint64_t listed_at_third = 0;
  cluster.SetFilter([&](size_t from, size_t to, const Message& message) {
    const auto* const sums = std::get_if<peer::CompareSums>(&message.body);
    if (sums != nullptr && to == 2) return Links::IsProbe(message.op);
    if (sums != nullptr && !sums->edges.empty()) about_blocks.insert(message.op);
    const auto* const reply = std::get_if<peer::CompareSumsReply>(&message.body);
    if (from != 1 || reply == nullptr || reply->unequal.empty() || !about_blocks.contains(message.op))
      return true;
    if (++unequal_answers == 3) listed_at_third = RowsListed(cluster);
    if (unequal_answers > 1) return true;
    for (const int row : {0, 7'000, 14'000}) write(0, row);
    return true;
  });
  ASSERT_TRUE(cluster.RunUntil([&] { return unequal_answers >= 3; }));
  EXPECT_EQ(listed_at_third, listed_before);
  EXPECT_TRUE(
      cluster.RunUntil([&] { return SumOfNode(cluster, 0, orders) == SumOfNode(cluster, 1, orders); }));
}

// Between the two comparisons, the rows that end the blocks are erased, and new rows end other blocks. Those
// are too many for one question. Only nodes 0 and 1 compare, so nobody else can make up for a skipped row.
TEST_F(RepairOfAPartition, OneRoundFindsEachDifferenceAlthoughTheEdgesOfBlocksMove) {
  const auto some_row = [&](int i) { return RowOf(i * 3'001); };
  SetRows(cluster, 1, kRows / 3'001, some_row, YoungRecord("new", 2));
  std::optional<Message> first;  // question about blocks
  std::optional<uint64_t> rounds_before;
  const auto rounds = [&] { return cluster.core(0).exchange().counters().rounds; };
  cluster.SetFilter([&](size_t from, size_t to, const Message& message) {
    const auto* const sums = std::get_if<peer::CompareSums>(&message.body);
    if (sums != nullptr && to == 2) return Links::IsProbe(message.op);
    if (sums != nullptr && !sums->edges.empty() && !first) first = message;
    const bool answers = from == 1 && std::holds_alternative<peer::CompareSumsReply>(message.body);
    if (!answers || !first || message.op != first->op) return true;
    rounds_before = rounds();
    const std::vector<std::string>& edges = std::get<peer::CompareSums>(first->body).edges;
    const auto ending_row = [&](int i) {
      const std::string& edge = edges[static_cast<size_t>(i) + 1];
      return edge.substr(0, edge.size() - 1);
    };
    const auto new_row = [&](int i) { return RowOf(i / 2) + (i % 2 == 0 ? "+" : "-"); };
    for (const size_t node : {0, 1}) {
      SetRows(cluster, node, static_cast<int>(edges.size()) - 2, ending_row, nullptr);
      SetRows(cluster, node, 2 * kRows, new_row, YoungRecord("added", 1));
      cluster.node(node).store().blocks().Forget(orders);
    }
    return true;
  });
  ASSERT_TRUE(cluster.RunUntil([&] { return rounds_before && rounds() > *rounds_before; }));
  EXPECT_EQ(SumOfNode(cluster, 0, orders), SumOfNode(cluster, 1, orders));
}

}  // namespace
}  // namespace gyre::cases
