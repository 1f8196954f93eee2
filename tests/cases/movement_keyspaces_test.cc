// What a new replica fetches when keyspaces come and go during a rebalance.
#include <gtest/gtest.h>

#include "storage/format/bytes.h"
#include "storage/format/meta_codec.h"
#include "tests/cases/scripted_cluster.h"

namespace gyre::cases {
namespace {

// Node 4 leaves, so the other four gain ranges. Node 1 is paused, which keeps the rebalance from ending.
class KeyspacesMove : public testing::Test {
 protected:
  static constexpr uint32_t kCarts = 2;
  static constexpr uint32_t kUsers = 3;
  static constexpr int kKeys = 100;

  KeyspacesMove() {
    cluster.SetFilter([this](size_t from, size_t, const Message& message) {
      const auto* const page = std::get_if<peer::FetchPage>(&message.body);
      if (from != 0 || page == nullptr || !page->move) return true;
      const uint32_t keyspace = ByteReader(page->after).Fixed32();
      ++pages[keyspace];
      return keyspace != unanswered;
    });
    cluster.node(1).Push(ControlMoves{.paused = true});
    cluster.BeginMove(cluster.WithMembers({0, 1, 2, 3}));
  }
  void CreateOrders() { cluster.ChangeKeyspaces(*WithKeyspace(cluster.view().layout, {.name = "orders"})); }
  bool Syncs() {
    cluster.Run(Millis(100));
    return cluster.RunUntil(
        [&] { return cluster.core(0).steps().synced && !cluster.core(0).steps().filling; });
  }

  ScriptedCluster cluster{{.nodes = 5, .keyspaces = {{.name = "carts"}, {.name = "users"}}}};
  std::map<uint32_t, int> pages;  // that node 0 has asked for, by keyspace
  uint32_t unanswered = 0;
};

// One keyspace goes and one comes, so there are as many tasks as before.
TEST_F(KeyspacesMove, NothingIsFetchedTwiceAndNothingIsLeftOut) {
  unanswered = kUsers;
  cluster.Run(Seconds(2));
  const std::map<uint32_t, int> before = pages;
  ASSERT_GT(before.at(kUsers), 0);
  cluster.ChangeKeyspaces(
      *WithoutKeyspace(*WithKeyspace(cluster.view().layout, {.name = "orders"}), "default"));
  cluster.Run(Millis(500));
  EXPECT_EQ(pages, before) << "the streams go on";
  cluster.Kill(0);
  unanswered = 0;
  pages.clear();
  cluster.Start(0);
  ASSERT_TRUE(Syncs());
  EXPECT_EQ(pages[kCarts], 0);
  EXPECT_EQ(pages[kUsers], before.at(kCarts));
  EXPECT_GT(pages[cluster.view().Keyspace("orders")->id], 0);
}

TEST_F(KeyspacesMove, ANodeThatHasAllItsRowsStaysSynced) {
  ASSERT_TRUE(Syncs());
  cluster.node(0).Push(ControlMoves{.paused = true});
  CreateOrders();
  cluster.Run(Seconds(1));
  EXPECT_TRUE(cluster.core(0).steps().synced);
  EXPECT_FALSE(cluster.core(0).replica().state().has_incoming_ranges());
}

TEST_F(KeyspacesMove, ANodeThatLosesItsStoreFetchesTheNewKeyspaceToo) {
  ASSERT_TRUE(Syncs());
  CreateOrders();
  for (int i = 0; i < kKeys; ++i) cluster.Put(2, {.keyspace = "orders", .key = KeyOf(i), .value = "milk"});
  cluster.Run(Seconds(1));
  const size_t rows = cluster.RowsOnDisk(0);
  ASSERT_GT(rows, 0u);
  cluster.Kill(0);
  cluster.node(0).LoseDisk();
  cluster.Start(0);
  ASSERT_TRUE(Syncs());
  EXPECT_EQ(cluster.RowsOnDisk(0), rows);
}

// Its writer has not heard of the retirement, and still writes to the old replicas.
TEST_F(KeyspacesMove, OneThatComesJustAfterTheRetirementIsHandedOverToo) {
  cluster.node(1).Push(ControlMoves{.paused = false});
  ASSERT_TRUE(cluster.RunUntil([&] { return !cluster.moving() && !cluster.core(4).layouts().moving(); }));
  Layouts later = cluster.core(4).layouts();
  later.view = *MakeView(*WithKeyspace(later.view->layout, {.name = "orders"}));
  for (size_t node = 0; node < cluster.size(); ++node) cluster.node(node).Push(NewLayouts{later});
  const std::string row_key = MakeRowKey(later.view->Keyspace("orders")->id, TokenOf("k").value, "k");
  cluster.Put(0, {.key = "k", .value = "milk", .w = kAll});
  const RecordBytes record = cluster.node(cluster.ReplicasOf("k")[0]).Durable(cluster.RowKeyOf("k"));
  cluster.node(4).Push(FromPeer{cluster.node(0).id(), later.mark(), {0, peer::StoreRow{row_key, record}}});
  cluster.Run(Millis(100));
  ASSERT_NE(cluster.node(4).Durable(row_key), nullptr);
  cluster.Run(Seconds(10));
  EXPECT_EQ(cluster.node(4).Durable(row_key), nullptr);
  EXPECT_NE(cluster.node(cluster.ReplicasOf("k")[0]).Durable(row_key), nullptr);
}

TEST(MoveProgressOnDisk, IsSavedTheLessOftenTheMoreRangesThereAre) {
  ScriptedCluster::Options options = {.nodes = 4, .members = 3};
  for (int i = 0; i < 50; ++i) options.keyspaces.push_back({.name = KeyOf(i)});
  ScriptedCluster cluster(options);
  cluster.BeginMove(cluster.WithMembers({0, 1, 2, 3}));
  std::set<std::string> saved;
  const Instant begun = cluster.now();
  while (cluster.moving() && cluster.now() < begun + Seconds(60)) {
    cluster.Run(Millis(1));
    saved.insert(cluster.node(3).engine().Get(Table::kMeta, kMetaMoves).value_or(""));
  }
  ASSERT_FALSE(cluster.moving());
  EXPECT_GT(saved.size(), 3u);
  EXPECT_LT(saved.size(), static_cast<size_t>((cluster.now() - begun).count() / Millis(20).count()));
}

}  // namespace
}  // namespace gyre::cases
