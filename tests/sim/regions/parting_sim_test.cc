// A store that refills is checked by the replicas that leave its range, before the old layout retires.
#include <gtest/gtest.h>

#include "server/core/layout/replica_set.h"
#include "tests/sim/regions/region_scene.h"

namespace gyre::sim {
namespace {

// The copies of `cart` go from A, B and C to A alone. When it is too late for an abort, A is killed, and B
// starts from a copy of its disk that holds `milk`.
class PartingSim : public testing::Test {
 protected:
  PartingSim() {
    const View& view = *cluster.core(0).layouts().view;
    a = ReplicaSet::Of(view, *view.Keyspace("carts"), TokenOf("cart")).ids().front().value - 1;
    b = (a + 1) % 3;
    c = (a + 2) % 3;
  }

  void LoseAAndSetBackB(bool deleted) {
    ASSERT_EQ(scene.Put(a, "milk"), absl::OkStatus());
    cluster.Run(Seconds(1));
    const SimNode::Copy older = cluster.node(b).CopyDisk();
    if (deleted) {
      ASSERT_EQ(scene.Delete(a), absl::OkStatus());
    }
    cluster.Run(Seconds(60));
    ASSERT_EQ(scene.Holders().size(), deleted ? 0u : 3u);

    cluster.node(a).Push(ControlMoves{.paused = true});
    ASSERT_EQ(scene.Apply({.placements = {{"carts", {{"east", 1}}}}}), absl::OkStatus());
    cluster.Run(Seconds(5));
    cluster.on_control = [&](size_t, size_t to, const control::Message&) { return to != b; };
    cluster.node(a).Push(ControlMoves{.paused = false});
    ASSERT_TRUE(cluster.world().Await([&] { return !cluster.core(c).layouts().reads_other; }, Seconds(5),
                                      Duration(100)));
    cluster.Run(Millis(100));
    cluster.Kill(a);
    cluster.Kill(b);
    cluster.on_control = nullptr;
    cluster.node(b).PutBack(older);
    cluster.node(b).FillAnew();
    cluster.Start(b);
    cluster.Run(Seconds(15));
  }

  bool Retires() {
    const bool retired = cluster.RunUntil([&] { return !cluster.core(c).layouts().moving(); }, Seconds(60));
    cluster.Run(Seconds(10));
    return retired;
  }

  void ReplaceA() {
    const NodeId dead = cluster.node(a).id();
    ASSERT_EQ(cluster.Change(c, LayoutChange::GiveUp{{dead}}), absl::OkStatus());
    const NodeId fresh = cluster.node(cluster.AddNode("east")).id();
    ASSERT_TRUE(Retires());
    MemberChanges changes;
    changes.replace.push_back({dead, {.node = fresh, .region = "east"}});
    const View& base = *cluster.control(c).layouts().view;
    ASSERT_EQ(cluster.Change(c, LayoutChange::Members{changes, base.digest, 0, base.layout.epoch}),
              absl::OkStatus());
    ASSERT_TRUE(Retires());
  }

  RegionScene scene{"east=3", {Carts("east=3")}};
  CalmCluster& cluster = scene.cluster;
  size_t a = 0;
  size_t b = 0;
  size_t c = 0;
};

TEST_F(PartingSim, ADeletedValueDoesNotReachTheReplacement) {
  ASSERT_NO_FATAL_FAILURE(LoseAAndSetBackB(/*deleted=*/true));
  ASSERT_NO_FATAL_FAILURE(ReplaceA());
  EXPECT_EQ(scene.Get(c), "nothing");
  EXPECT_EQ(scene.Holders(), std::set<size_t>());
}

TEST_F(PartingSim, ALiveValueDoes) {
  ASSERT_NO_FATAL_FAILURE(LoseAAndSetBackB(/*deleted=*/false));
  ASSERT_NO_FATAL_FAILURE(ReplaceA());
  EXPECT_EQ(scene.Get(c), "milk");
}

TEST_F(PartingSim, TheWaitEndsWhenTheNewReplicaReturns) {
  ASSERT_NO_FATAL_FAILURE(LoseAAndSetBackB(/*deleted=*/true));
  cluster.Start(a);
  ASSERT_TRUE(Retires());
  EXPECT_EQ(scene.Get(c), "nothing");
  EXPECT_EQ(scene.Holders(), std::set<size_t>());
}

// C replaces B, so `cart` moves from A and B to A and C. A starts from a copy of its disk that holds `milk`,
// and C loses its disk. Only B then knows of the delete.
TEST(KeptRangeSim, TheOnlyReplicaThatStaysIsCheckedByTheOneThatLeaves) {
  RegionScene scene{"east=3", {Carts("east=2")}};
  CalmCluster& cluster = scene.cluster;
  const View& view = *cluster.core(0).layouts().view;
  const ReplicaSet replicas = ReplicaSet::Of(view, *view.Keyspace("carts"), TokenOf("cart"));
  const size_t a = replicas[0].value - 1;
  const size_t b = replicas[1].value - 1;
  const size_t c = cluster.AddNode("east");
  ASSERT_EQ(scene.Put(a, "milk"), absl::OkStatus());
  cluster.Run(Seconds(1));
  const SimNode::Copy older = cluster.node(a).CopyDisk();
  ASSERT_EQ(scene.Delete(a), absl::OkStatus());
  cluster.Run(Seconds(60));
  ASSERT_EQ(scene.Holders(), std::set<size_t>());

  cluster.node(c).Push(ControlMoves{.paused = true});
  MemberChanges changes;
  changes.replace.push_back({replicas[1], {.node = cluster.node(c).id(), .region = "east"}});
  ASSERT_EQ(scene.Apply(changes), absl::OkStatus());
  cluster.Run(Seconds(5));
  ASSERT_TRUE(cluster.core(b).layouts().reads_other);
  cluster.Kill(a);
  cluster.Kill(c);
  cluster.node(a).PutBack(older);
  cluster.node(a).FillAnew();
  cluster.node(c).LoseDisk();
  cluster.loses = [&](size_t from, size_t to, const Message& message) {  // Their anti-entropy takes a while.
    return std::minmax(from, to) == std::minmax(a, b) &&
           std::holds_alternative<peer::CompareSums>(message.body);
  };
  cluster.Start(a);
  cluster.Start(c);
  cluster.Run(Seconds(15));
  cluster.loses = nullptr;

  ASSERT_TRUE(cluster.RunUntil([&] { return !cluster.core(a).layouts().moving(); }, Seconds(60)));
  cluster.Run(Seconds(30));
  EXPECT_EQ(scene.Get(a), "nothing");
  EXPECT_EQ(scene.Holders(), std::set<size_t>());
}

// As above, but D is a replica in both layouts. D dies, and is declared dead when A has been set back.
TEST(KeptRangeSim, ADeadReplicaThatStaysDoesNotEndTheWait) {
  RegionScene scene{"east=5", {Carts("east=3")}};
  CalmCluster& cluster = scene.cluster;
  const View& view = *cluster.core(0).layouts().view;
  const ReplicaSet replicas = ReplicaSet::Of(view, *view.Keyspace("carts"), TokenOf("cart"));
  const size_t a = replicas[0].value - 1;
  const size_t b = replicas[1].value - 1;
  const size_t d = replicas[2].value - 1;
  const size_t c = cluster.AddNode("east");
  ASSERT_EQ(scene.Put(a, "milk"), absl::OkStatus());
  cluster.Run(Seconds(1));
  const SimNode::Copy older = cluster.node(a).CopyDisk();
  ASSERT_EQ(scene.Delete(a), absl::OkStatus());
  cluster.Run(Seconds(60));
  ASSERT_EQ(scene.Holders(), std::set<size_t>());

  cluster.node(c).Push(ControlMoves{.paused = true});
  MemberChanges changes;
  changes.replace.push_back({replicas[1], {.node = cluster.node(c).id(), .region = "east"}});
  ASSERT_EQ(scene.Apply(changes), absl::OkStatus());
  cluster.Run(Seconds(5));
  for (const size_t node : {a, c, d}) cluster.Kill(node);
  cluster.node(a).PutBack(older);
  cluster.node(a).FillAnew();
  cluster.node(c).LoseDisk();
  cluster.loses = [&](size_t from, size_t to, const Message& message) {
    return std::minmax(from, to) == std::minmax(a, b) &&
           std::holds_alternative<peer::CompareSums>(message.body);
  };
  cluster.Start(a);
  cluster.Start(c);
  cluster.Run(Seconds(15));
  ASSERT_EQ(cluster.Change(b, LayoutChange::GiveUp{{replicas[2]}}), absl::OkStatus());
  cluster.Run(Seconds(15));
  cluster.loses = nullptr;

  ASSERT_TRUE(cluster.RunUntil([&] { return !cluster.core(a).layouts().moving(); }, Seconds(60)));
  cluster.Run(Seconds(30));
  EXPECT_EQ(scene.Holders(), std::set<size_t>());
}

}  // namespace
}  // namespace gyre::sim
