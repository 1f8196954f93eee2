// A rebalance ends cleanly although it meets lost votes, an abort or a dropped keyspace.
#include <gtest/gtest.h>
#include <set>
#include <string>

#include "tests/cases/bulk.h"

namespace gyre::cases {
namespace {

// A replica of `lock` loses its disk while another member is down, so it regains its vote only in some
// ranges. The ballot floor of such votes is never written to disk, and a rebalance must not wait for that.
TEST(RebalanceEnding, IsNotHeldUpByANodeThatVotesInSomeRanges) {
  ScriptedCluster cluster(
      {.nodes = 5, .members = 4, .keyspaces = {{.name = "locks", .conflict = ConflictRule::kLinearizable}}});
  cluster.Put(0, {.keyspace = "locks", .key = "lock", .value = "held"});
  const size_t voter = cluster.ReplicasOf("lock", "locks").front();
  std::set<size_t> others = {0, 1, 2, 3};
  for (const size_t replica : cluster.ReplicasOf("lock", "locks")) others.erase(replica);
  const size_t absent = *others.begin();
  Layouts layouts = cluster.core(voter).layouts();
  layouts.witnesses = Witnesses::kReplicas;

  cluster.Kill(absent);
  cluster.node(voter).LoseDisk();
  // The floor then lies above all that the lost store had saved.
  cluster.Run(Seconds(5));
  cluster.Put(cluster.ReplicasOf("lock", "locks").back(), {.keyspace = "locks", .key = "lock", .value = "x"});
  cluster.Start(voter);
  cluster.node(voter).Push(NewLayouts{layouts});
  const RegisterAcceptor& acceptor = cluster.core(voter).acceptor();
  const std::string row_key = cluster.RowKeyOf("lock", "locks");
  ASSERT_TRUE(cluster.RunUntil([&] { return acceptor.right().CanVoteOn(row_key); }));
  ASSERT_TRUE(acceptor.right().forgot());
  ASSERT_LT(acceptor.right().durable().reach, acceptor.Bar(row_key));

  cluster.BeginMove(cluster.WithMembers({0, 1, 2, 3, 4}));
  cluster.Start(absent);
  EXPECT_TRUE(cluster.RunUntilMoved());
}

// A healed row tells the operator that a disk has lost data. But node 3 never had "milk".
TEST(RebalanceEnding, TheNewcomerOfAnAbortedJoinReportsNoHealedRow) {
  ScriptedCluster cluster({.nodes = 4, .members = 3});
  const std::string nothing_seen = cluster.Get(0, {.key = "cart"}).context;
  cluster.Put(0, {.key = "cart", .value = "milk", .w = kAll});
  const Timestamp milk = cluster.OnDisk(0, "cart").versions.at(0).dot.counter;
  ASSERT_TRUE(cluster.RunUntil([&] { return cluster.CutOfAll(0) > milk; }));
  cluster.node(3).Push(ControlMoves{.paused = true});
  cluster.BeginMove(cluster.WithMembers({0, 1, 3}));
  cluster.Run(Seconds(2));

  // Node 3 gets writes until node 2 has acknowledged the abort.
  cluster.node(2).PauseUntil(cluster.now() + Seconds(10));
  cluster.AbortMove();
  ASSERT_TRUE(cluster.RunUntil([&] { return cluster.core(3).replica().cuts().cut > milk; }));
  ASSERT_EQ(cluster.RowsOnDisk(3), 0U);
  cluster.Put(0, {.key = "cart", .value = "tea", .context = nothing_seen});
  ASSERT_TRUE(cluster.RunUntil([&] { return cluster.OnDisk(3, "cart").versions.size() == 2; }));
  EXPECT_EQ(cluster.core(3).replica().rows_healed(), 0U);
}

// Node 1 has left, and offers a row that node 0 lacks. Node 0 refuses it once the keyspace is dropped.
TEST(RebalanceEnding, ANodeThatHasLeftStopsOfferingADroppedKeyspace) {
  ScriptedCluster cluster({.nodes = 2, .keyspaces = {{.name = "carts"}}});
  cluster.BeginMove(cluster.WithMembers({0}));
  ASSERT_TRUE(cluster.RunUntil([&] { return !cluster.moving(); }));
  const auto row_key_of = [&](int i) { return cluster.RowKeyOf(KeyOf(i), "carts"); };
  SetRows(cluster, 1, 1, row_key_of, YoungRecord("milk", 1));
  bool offered = false;
  cluster.SetFilter([&](size_t from, size_t, const Message& message) {
    const bool offers = from == 1 && std::holds_alternative<peer::StoreRow>(message.body);
    offered = offered || offers;
    return !offers;
  });
  ASSERT_TRUE(cluster.RunUntil([&] { return offered; }));
  ASSERT_TRUE(cluster.core(1).cleanup().has_leftover());

  Layouts dropped = cluster.core(0).layouts();
  dropped.view = *MakeView(*WithoutKeyspace(cluster.view().layout, "carts"));
  for (const size_t node : {0U, 1U}) cluster.node(node).Push(NewLayouts{dropped});
  cluster.SetFilter(nullptr);
  EXPECT_TRUE(cluster.RunUntil([&] { return cluster.core(1).steps().done; }));
  EXPECT_EQ(cluster.RowsOnDisk(0), 0U);
}

}  // namespace
}  // namespace gyre::cases
