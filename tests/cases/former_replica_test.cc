// A node that coordinates as a fallback while it still holds the row from its time as a replica.
#include <algorithm>
#include <gtest/gtest.h>
#include <string>
#include <vector>

#include "tests/cases/scripted_cluster.h"

namespace gyre::cases {
namespace {

// Node 0 coordinates both puts, so the version vector of the second covers the first. A hint without the
// first value would therefore delete that value on the replicas.
TEST(FormerReplica, KeepsItsEarlierWriteAsASiblingWhenItCoordinatesAsAFallback) {
  ScriptedCluster c({.nodes = 4, .members = 3});
  c.BeginMove(c.WithMembers({0, 1, 2, 3}));
  std::string key;  // one that moves away from node 0
  for (int i = 0; i < 100 && key.empty(); ++i) {
    if (std::ranges::count(c.ReplicasOf(KeyOf(i)), 0u) == 0) key = KeyOf(i);
  }
  ASSERT_FALSE(key.empty());
  const std::string before_both = c.Get(0, {.key = key}).context;
  c.Put(0, {.key = key, .value = "milk", .context = before_both});
  ASSERT_TRUE(c.RunUntil([&] { return !c.core(0).layouts().moving(); }));

  c.Part({0});
  c.Run(Millis(100));
  c.Put(0, {.key = key, .value = "bread", .w = kOne, .context = before_both});
  ASSERT_GT(c.RowsOnDisk(0, Table::kHints), 0u);
  const Record row = c.OnDisk(0, key);
  ASSERT_EQ(row.versions.size(), 1u);
  ASSERT_EQ(row.versions[0].value, "milk");

  c.Mend();
  ASSERT_TRUE(c.RunUntil([&] { return c.HintsHeld() == 0; }));
  ASSERT_EQ(c.Values(1, key), (std::vector<std::string>{"bread", "milk"}));
  c.Quiesce();
  const Record merged = c.OnDisk(1, key);
  EXPECT_EQ(merged.versions.at(0).dot.actor, merged.versions.at(1).dot.actor);
}

}  // namespace
}  // namespace gyre::cases
