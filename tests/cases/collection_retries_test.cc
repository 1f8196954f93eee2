// The collector returns to tombstones that it could not erase when the stable cut passed them.
#include <gtest/gtest.h>
#include <string>
#include <vector>

#include "tests/cases/scripted_cluster.h"

namespace gyre::cases {
namespace {

// Each pass of the collector also covers the range of the previous pass. After three passes beyond `counter`,
// an ordinary pass no longer visits a tombstone with that timestamp.
void RunThreePassesBeyond(ScriptedCluster& c, size_t node, Timestamp counter) {
  for (int pass = 0; pass < 3; ++pass) {
    ASSERT_TRUE(c.RunUntil([&] { return c.CutOfAll(node) > counter; }));
    c.Run(Seconds(1));
    counter = c.CutOfAll(node);
  }
}

TEST(CollectionRetries, AnUnreadableTombstoneIsCollectedOnceItCanBeRead) {
  ScriptedCluster c({.nodes = 1, .limits = {.row_cache_bytes = 0}});
  c.Put(0, {.key = "cart", .value = "milk", .w = kOne});
  c.Delete(0, {.key = "cart", .w = kOne});
  ASSERT_TRUE(c.OnDisk(0, "cart").tombstone());
  const Timestamp deleted_at = c.OnDisk(0, "cart").seen.Max();
  const std::string row_key = c.RowKeyOf("cart");
  const EngineWrite intact[] = {{Table::kRows, row_key, c.node(0).Durable(row_key)}};

  c.node(0).engine().Corrupt(Table::kRows, row_key);
  RunThreePassesBeyond(c, 0, deleted_at);
  ASSERT_FALSE(c.node(0).CanRead(row_key));
  ASSERT_EQ(c.RowsOnDisk(0, Table::kCollect), 1u);

  ASSERT_TRUE(c.node(0).engine().Apply(intact, Durability::kDisk, "").ok());
  EXPECT_TRUE(c.RunUntilCollected());
  EXPECT_EQ(c.RowsOnDisk(0), 0u);
}

// The superseded write gives the row an index entry long before its value expires.
TEST(CollectionRetries, AValueThatExpiresLaterIsErasedWhileADiskIsFull) {
  ScriptedCluster c;
  c.node(2).FillDisk(StoreHealth::Takes::kDeletes);
  c.Run(Seconds(2));
  c.Put(0, {.key = "cart", .value = "milk", .write_id = {1, 1}, .retry = true});
  c.Put(0, {.key = "cart", .value = "tea", .ttl_ms = 40'000, .write_id = {1, 2}});
  c.Put(0, {.key = "lasting", .value = "bread"});
  c.Run(Seconds(30));
  ASSERT_EQ(c.OnDisk(0, "cart").versions.size(), 1u);
  ASSERT_EQ(c.OnDisk(0, "cart").superseded.size(), 1u);

  EXPECT_TRUE(c.RunUntil([&] { return c.OnDisk(0, "cart").tombstone() && c.OnDisk(1, "cart").tombstone(); }));
  EXPECT_EQ(c.OnDisk(0, "cart").superseded.size(), 1u) << "the stable cut has not passed it";
}

// Both replicas start from older copies of their disks. A's copy has collected a tombstone that B's still
// holds. A gets the tombstone back, and must keep it until one of the two has a stable cut again.
TEST(CollectionRetries, AnOldTombstoneThatArrivesDuringARefillIsCollectedAfterwards) {
  ScriptedCluster c({.keyspaces = {{.name = "pair", .n = 2, .r = {}, .w = {}}}});
  const std::vector<size_t> replicas = c.ReplicasOf("cart", "pair");
  const size_t a = replicas[0];
  const size_t b = replicas[1];
  c.Put(a, {.keyspace = "pair", .key = "cart", .value = "milk", .w = kAll});
  c.Delete(a, {.keyspace = "pair", .key = "cart", .w = kAll});
  const sim::SimNode::Copy with_tombstone = c.node(b).CopyDisk();
  ASSERT_TRUE(c.RunUntilCollected());
  RunThreePassesBeyond(c, a, c.CutOfAll(a));
  const sim::SimNode::Copy without_tombstone = c.node(a).CopyDisk();
  RunThreePassesBeyond(c, a, c.CutOfAll(a));

  for (const size_t node : replicas) {
    c.Kill(node);
    c.node(node).PutBack(node == a ? without_tombstone : with_tombstone);
    c.node(node).FillAnew();
  }
  // A's collector makes one pass for the cut on its disk, and another for the cut of the third member.
  c.Start(a);
  c.Run(Seconds(15));
  ASSERT_EQ(c.RowsOnDisk(a), 0u);
  c.Start(b);
  ASSERT_TRUE(c.RunUntil([&] { return c.RowsOnDisk(a, Table::kCollect) == 1; }));
  ASSERT_TRUE(c.core(a).replica().refilling());

  EXPECT_TRUE(c.RunUntilCollected());
  EXPECT_EQ(c.RowsOnDisk(a), 0u);
}

}  // namespace
}  // namespace gyre::cases
