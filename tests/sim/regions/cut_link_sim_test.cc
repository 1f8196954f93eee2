// What a region does while its link is cut or slow. The east is the nodes 0 to 2, and the west 3 to 5.
#include <gtest/gtest.h>

#include "tests/sim/regions/region_scene.h"

namespace gyre::sim {
namespace {

KeyspaceSpec LocksIn(std::string_view copies) {
  return {.name = "locks", .conflict = ConflictRule::kLinearizable, .regions = ParseCopies(copies).value()};
}

// All replicas hold "milk", below the stable cut. Without hints, only anti-entropy can spread a later write.
void RestWithMilk(RegionScene& scene) {
  for (size_t node = 0; node < scene.cluster.size(); ++node)
    scene.cluster.node(node).Push(NewLimits{{.hint_bytes = 0}});
  ASSERT_EQ(scene.Put(0, "milk"), absl::OkStatus());
  scene.cluster.Run(Seconds(40));
}

TEST(CutLinkSim, ATombstoneStaysUntilItHasCrossed) {
  RegionScene scene("east=3,west=3", {Carts("east=3,west=3")});
  RestWithMilk(scene);
  scene.cluster.CutOffRegion("west");
  ASSERT_EQ(scene.Delete(0), absl::OkStatus());
  scene.cluster.Run(Seconds(90));
  EXPECT_EQ(scene.Holders().size(), 6u);
  EXPECT_EQ(scene.Get(0), "nothing");
  EXPECT_EQ(scene.Get(3), "milk");
  scene.cluster.JoinRegions();
  scene.cluster.Run(Seconds(90));
  EXPECT_EQ(scene.Holders(), std::set<size_t>());
}

// The west finds itself equal before the delete reaches node 3. That proves nothing about nodes 4 and 5.
TEST(CutLinkSim, TheCutWaitsForEachDistantReplica) {
  RegionScene scene("east=3,west=3", {Carts("east=3,west=3")});
  RestWithMilk(scene);
  scene.Confine({0, 1, 2});
  ASSERT_EQ(scene.Delete(0), absl::OkStatus());
  scene.cluster.Run(Seconds(40));
  scene.Confine({0, 1, 2, 3});
  scene.cluster.Run(Seconds(60));
  EXPECT_EQ(scene.Holders().size(), 6u);
  scene.Release();
  scene.cluster.Run(Seconds(90));
  EXPECT_EQ(scene.Holders(), std::set<size_t>());
}

// Node 3 is the only one in the west that has the delete, and then loses it with its disk. The east still
// counts its comparisons with the old store.
TEST(CutLinkSim, ALostStoreRefillsUntilItHasComparedAcross) {
  RegionScene scene("east=3,west=3", {Carts("east=3,west=3")});
  RestWithMilk(scene);
  scene.Confine({0, 1, 2, 3});
  ASSERT_EQ(scene.Delete(0), absl::OkStatus());
  scene.cluster.Run(Seconds(30));
  scene.cluster.ReplaceDisk(3);
  scene.Confine({0, 1, 2});
  scene.cluster.Run(Seconds(60));
  EXPECT_TRUE(scene.cluster.core(3).replica().refilling());
  scene.Release();
  scene.cluster.Run(Seconds(90));
  EXPECT_FALSE(scene.cluster.core(3).replica().refilling());
  EXPECT_EQ(scene.Holders(), std::set<size_t>());
}

TEST(CutLinkSim, AGroupOfEmptyStoresAnswersNoRead) {
  for (const char* const copies : {"east=2,west=3", "east=1,west=3"}) {
    SCOPED_TRACE(copies);
    RegionScene scene("east=3,west=3", {Carts(copies)});
    RestWithMilk(scene);
    scene.cluster.CutOffRegion("west");
    for (const size_t node : scene.Holders()) {
      if (node < 3) scene.cluster.ReplaceDisk(node);
    }
    EXPECT_FALSE(scene.EverMisses(0, Seconds(30)));
    scene.cluster.JoinRegions();
    scene.cluster.Run(Seconds(30));
    EXPECT_EQ(scene.Get(0), "milk");
  }
}

TEST(CutLinkSim, ARegionServesAloneAfterARestartAndALostDisk) {
  RegionScene scene("east=3,west=3", {Carts("east=3,west=3"), LocksIn("east=3")});
  CalmCluster& cluster = scene.cluster;
  RestWithMilk(scene);
  cluster.CutOffRegion("west");
  ASSERT_EQ(scene.Put(0, "tea"), absl::OkStatus());
  cluster.Kill(0);
  cluster.Start(0);
  cluster.Run(Seconds(10));
  cluster.ReplaceDisk(1);
  cluster.Run(Seconds(30));

  EXPECT_EQ(scene.Get(1, ReplicaCount::How::kAll), "tea");
  cluster.Kill(2);
  cluster.Run(Seconds(1));
  EXPECT_EQ(scene.Put(1, "bread"), absl::OkStatus());
  EXPECT_EQ(
      cluster.Ask(0, PutCall{.keyspace = "locks", .key = "lock", .ttl_ms = 5000, .if_version = 0}).status,
      absl::OkStatus());
  cluster.Start(2);
  cluster.JoinRegions();
  cluster.Run(Seconds(30));
  EXPECT_EQ(scene.Get(3), "bread");
  EXPECT_FALSE(cluster.core(1).replica().refilling());
}

// The east is to go on without the west, which returns before node 1 has promised that.
TEST(CutLinkSim, ANodeThatHasPromisedATakeOverCountsNoOtherNodesCopy) {
  RegionScene scene("east=2,west=3", {Carts("east=2,west=3", /*local_quorums=*/false)});
  CalmCluster& cluster = scene.cluster;
  cluster.Kill(1);
  cluster.CutOffRegion("west");
  const LayoutChange::TakeOver by_east = {{cluster.node(0).id(), cluster.node(1).id()}};
  ASSERT_EQ(cluster.Change(0, by_east).code(), absl::StatusCode::kUnknown);
  cluster.JoinRegions();
  cluster.Run(Seconds(1));
  EXPECT_EQ(scene.Put(0, "milk").code(), absl::StatusCode::kUnknown);

  cluster.Start(1);
  cluster.Run(Seconds(10));
  EXPECT_TRUE(cluster.core(0).layouts().GaveUp(cluster.node(2).id()));
  EXPECT_EQ(cluster.core(0).layouts().kept, std::vector<NodeId>());
}

// For a minute the east offers 8 Mbit/s to a link of 5. Each put sends three copies across.
TEST(CutLinkSim, AnOverfullLinkFailsNoCallAndDrains) {
  RegionScene scene("east=3,west=3", {Carts("east=3,west=3"), LocksIn("east=2,west=2")});
  CalmCluster& cluster = scene.cluster;
  Wire& wire = cluster.sites().wire("east", "west");
  wire.bytes_per_second = 625'000;
  std::map<std::string, int> failed;
  const auto send = [&](const PutCall& put, Duration timeout) {
    const auto count = [&failed, keyspace = put.keyspace](const CallResult& result) {
      if (!result.status.ok()) ++failed[keyspace];
    };
    cluster.Send(cluster.AnyNode() % 3, put, count, timeout);
  };
  for (int i = 0; i < 3000; ++i) {
    send({"carts", std::to_string(i), std::string(6667, 'v')}, Millis(60));
    if (i % 50 == 0) send({"locks", std::to_string(i)}, Seconds(5));
    cluster.Run(Millis(20));
  }
  cluster.Run(Seconds(120));
  EXPECT_EQ(failed, (std::map<std::string, int>()));
  EXPECT_LT(wire.free_at, cluster.world().now() + Millis(100));
  for (size_t node = 0; node < cluster.size(); ++node)
    EXPECT_TRUE(cluster.core(node).replica().holds_no_hints()) << node;
}

// The west lacks 20 MB, and the only node with hints for it is down. So anti-entropy alone fills the link.
TEST(CutLinkSim, AntiEntropyFillsASlowLinkWithoutALongQueue) {
  RegionScene scene("east=3,west=3", {Carts("east=3,west=3")});
  CalmCluster& cluster = scene.cluster;
  cluster.CutOffRegion("west");
  constexpr int kKeys = 10'000;
  for (int i = 0; i < kKeys; ++i) {
    cluster.Send(0, PutCall{"carts", std::to_string(i), std::string(2000, 'v')},
                 [](const CallResult& result) { EXPECT_EQ(result.status, absl::OkStatus()); });
    cluster.Run(Millis(1));
  }
  cluster.Run(Seconds(1));
  cluster.Kill(0);
  Wire& wire = cluster.sites().wire("east", "west");
  wire.bytes_per_second = 625'000;
  cluster.JoinRegions();

  const uint32_t carts = cluster.core(3).layouts().view->Keyspace("carts")->id;
  int arrived = 0;
  Duration longest_queue = {};
  const auto west_has_all = [&] {
    longest_queue = std::max(longest_queue, wire.free_at - cluster.world().now());
    for (; arrived < kKeys; ++arrived) {
      const std::string key = std::to_string(arrived);
      if (cluster.node(3).Durable(MakeRowKey(carts, TokenOf(key).value, key)) == nullptr) return false;
    }
    return true;
  };
  EXPECT_TRUE(cluster.RunUntil(west_has_all, Seconds(120))) << "three copies take 96 s at the link's rate";
  EXPECT_LT(longest_queue.count(), Seconds(1).count());
}

}  // namespace
}  // namespace gyre::sim
