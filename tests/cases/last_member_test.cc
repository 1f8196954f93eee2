// While a cluster shrinks to one member, that member still needs the stable cut of those that leave.
#include <gtest/gtest.h>

#include "tests/cases/scripted_cluster.h"

namespace gyre::cases {
namespace {

// The cluster begins to shrink to node 0, which is down. Node 0 then runs for a second, and hears no cut.
void StartAsLastMember(ScriptedCluster& cluster) {
  cluster.SetFilter([](size_t, size_t to, const Message& message) {
    return to != 0 || !std::holds_alternative<peer::Heartbeat>(message.body);
  });
  cluster.BeginMove(cluster.WithMembers({0}));
  cluster.Start(0);
  cluster.node(0).Push(ControlMoves{.paused = true});
  cluster.Run(Seconds(1));
  ASSERT_TRUE(cluster.core(0).layouts().reads_other);
}

TEST(LastMember, ServesNoReadBeforeItHasCheckedForAnOlderCopy) {
  ScriptedCluster cluster;
  cluster.Put(0, {.key = "cart", .value = "milk", .w = kAll});
  const sim::SimNode::Copy older = cluster.node(0).CopyDisk();
  cluster.Delete(0, {.key = "cart", .w = kAll});
  ASSERT_TRUE(cluster.RunUntilCollected());
  cluster.Kill(0);
  cluster.node(0).PutBack(older);
  ASSERT_NO_FATAL_FAILURE(StartAsLastMember(cluster));
  ASSERT_EQ(cluster.OnDisk(0, "cart").versions.at(0).value, "milk");

  EXPECT_EQ(cluster.Ask(0, GetCall{.key = "cart", .r = kOne}).status.code(), absl::StatusCode::kUnavailable);
  cluster.SetFilter(nullptr);
  EXPECT_TRUE(cluster.RunUntil([&] { return cluster.core(0).steps().older_copy; }));
}

// With N = 1 the refill has no replica to compare with. If it ended at once, the store would have no cut, and
// the first cut that it heard would mark it as an older copy again.
TEST(LastMember, WaitsForACutBeforeItEndsItsRefill) {
  Layout layout = FirstLayout({{NodeId{1}, ""}, {NodeId{2}, ""}});
  layout.keyspaces.front().n = 1;
  ScriptedCluster cluster({.nodes = 2, .layout = layout});
  const sim::SimNode::Copy older = cluster.node(0).CopyDisk();
  ASSERT_TRUE(cluster.RunUntil([&] { return !cluster.CutOfAll(1).is_zero(); }));
  cluster.Kill(0);
  cluster.node(0).PutBack(older);
  cluster.node(0).FillAnew();
  ASSERT_NO_FATAL_FAILURE(StartAsLastMember(cluster));
  ASSERT_GT(cluster.core(0).exchange().counters().rounds, 0U);
  ASSERT_EQ(cluster.CutOfAll(0), Timestamp());

  EXPECT_TRUE(cluster.core(0).replica().refilling());
  cluster.SetFilter(nullptr);
  cluster.node(0).Push(ControlMoves{.paused = false});
  EXPECT_TRUE(cluster.RunUntilMoved());
  EXPECT_FALSE(cluster.core(0).steps().older_copy);
}

}  // namespace
}  // namespace gyre::cases
