// When the only replica of a key is given up, a suspect row of the replica before it is better than none.
#include "tests/cases/scripted_cluster.h"

namespace gyre::cases {
namespace {

// Keys with N = 1 move from node 0 to node 1. Node 0 refills before it hands them over, and node 1 dies.
struct Orphaned : testing::Test {
  static constexpr int kKeys = 40;
  Orphaned() {
    for (int i = 0; i < kKeys; ++i) cluster.Put(0, {.keyspace = "one", .key = KeyOf(i), .value = "v"});
    cluster.Run(Seconds(40));
    Move({0, 1});
    cluster.Kill(0);
    cluster.Kill(1);
    cluster.GiveUp(1);
    cluster.node(0).FillAnew();
    cluster.Start(0);
    cluster.Run(Seconds(5));
    EXPECT_EQ(cluster.core(0).replica().state().leftover(), gyre::LeftoverRows::kSuspect);
  }
  void Move(const std::vector<size_t>& members, bool takes_tokens = false) {
    Layout next = cluster.WithMembers(members);
    if (takes_tokens) next.members.back().tokens = cluster.view().layout.members.back().tokens;
    cluster.BeginMove(next);
    EXPECT_TRUE(cluster.RunUntil([&] { return !cluster.moving(); }));
  }
  void ExpectAllKeys() {
    cluster.Run(Seconds(60));
    for (int i = 0; i < kKeys; ++i)
      EXPECT_EQ(cluster.Get(0, {.keyspace = "one", .key = KeyOf(i)}).values.size(), 1U) << i;
  }

  ScriptedCluster cluster{{.nodes = 3, .members = 1, .keyspaces = {{.name = "one", .n = 1}}}};
};

TEST_F(Orphaned, AReplacementTakesThemAlsoAfterItsRestart) {
  Move({0, 2}, /*takes_tokens=*/true);
  cluster.Kill(2);
  cluster.Run(Millis(100));
  cluster.Start(2);
  ExpectAllKeys();
  EXPECT_EQ(cluster.core(2).replica().row_cuts().orphans(), nullptr);
}

TEST_F(Orphaned, TheEarlierReplicaKeepsThemWhenItGetsTheRangeBack) {
  Move({0});
  ExpectAllKeys();
}

}  // namespace
}  // namespace gyre::cases
