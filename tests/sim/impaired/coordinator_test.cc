// Who coordinates while disks are full or links are slow.
#include <gtest/gtest.h>

#include "tests/sim/aftermath/aftermath.h"
#include "tests/sim/hangs/hang_scene.h"

namespace gyre::sim {
namespace {

struct ImpairedScene : HangScene {
  explicit ImpairedScene(ConflictRule rule) : HangScene(2, rule) {
    cluster.on_frame = [this](size_t, size_t, const std::vector<Message>& batch) {
      for (const Message& message : batch) {
        forwards += std::holds_alternative<peer::Forward>(message.body) ? 1 : 0;
        reads += std::holds_alternative<peer::FetchRow>(message.body) ? 1 : 0;
      }
      return true;
    };
  }
  absl::Status PutAt(size_t node, const std::string& value) {
    return cluster.Ask(node, PutCall{.keyspace = kKeyspace, .key = kKey, .value = value}).status;
  }

  int forwards = 0;
  int reads = 0;
};

TEST(ImpairedCoordinator, ALoneWriterGetsNoSiblingWhenItsNodeFillsUpAndRecovers) {
  ImpairedScene scene(ConflictRule::kSiblings);
  ASSERT_EQ(scene.PutAt(0, "milk"), absl::OkStatus());
  scene.cluster.node(0).FillDisk(StoreHealth::Takes::kDeletes);
  scene.cluster.Run(Seconds(30));
  ASSERT_EQ(scene.PutAt(0, "tea"), absl::OkStatus());
  EXPECT_EQ(scene.forwards, 1);
  scene.cluster.node(0).SetDiskFull(false);
  scene.cluster.Run(Millis(1));
  scene.reads = 0;
  ASSERT_EQ(scene.PutAt(0, "juice"), absl::OkStatus());
  EXPECT_EQ(scene.reads, 0) << "it replaces the last write without having seen it";
  EXPECT_EQ(scene.forwards, 1);
  const GetResult got = GetFromAll(scene.cluster, scene.kKeyspace, scene.kKey);
  ASSERT_EQ(got.values.size(), 1);
  EXPECT_EQ(got.values[0].value, "juice");
}

TEST(ImpairedCoordinator, WithoutAQuorumOfWorkingDisksAFullNodeRefusesAtOnce) {
  ImpairedScene scene(ConflictRule::kSiblings);
  for (const size_t full : {0u, 1u}) scene.cluster.node(full).FillDisk(StoreHealth::Takes::kDeletes);
  scene.cluster.Run(Millis(10));
  EXPECT_EQ(scene.PutAt(0, "milk").code(), absl::StatusCode::kResourceExhausted);
  EXPECT_EQ(scene.forwards, 0);
}

TEST(ImpairedCoordinator, AllNodesLeaveASlowFirstReplicaAndReturnToIt) {
  ImpairedScene scene(ConflictRule::kLinearizable);
  const size_t slow = scene.first;
  scene.cluster.delays = [=](size_t from, size_t to) {
    return from == slow || to == slow ? Millis(100) : Duration();
  };
  scene.cluster.Run(Seconds(2));
  const auto decided_by_first = [&] {
    const uint64_t before = scene.cluster.core(slow).consensus().decided;
    // After the first put, the key is not quiet, so the other nodes forward theirs.
    for (size_t i = 0; i < 3; ++i) EXPECT_EQ(scene.PutAt((slow + i) % 3, "milk"), absl::OkStatus());
    return scene.cluster.core(slow).consensus().decided - before;
  };
  EXPECT_EQ(decided_by_first(), 0);
  EXPECT_EQ(scene.forwards, 3) << "the slow node fails over once";
  scene.cluster.delays = nullptr;
  scene.cluster.Run(Seconds(6));
  EXPECT_EQ(decided_by_first(), 3);
}

TEST(ImpairedCoordinator, CallsGetPastAFirstReplicaThatCannotStoreTheNewestLayout) {
  constexpr int kHung = static_cast<int>(StoreHealth::Takes::kRepairs) + 1;
  for (int takes = 0; takes <= kHung; ++takes) {
    SCOPED_TRACE(takes);
    ImpairedScene scene(ConflictRule::kLinearizable);
    SimNode& first = scene.cluster.node(scene.first);
    takes == kHung ? first.StallDiskUntil(scene.world.now() + Seconds(3600))
                   : first.FillDisk(static_cast<StoreHealth::Takes>(takes));
    const size_t other = scene.AnyOther();
    ASSERT_EQ(scene.cluster.Change(other, LayoutChange::Create{{.name = "more", .n = 3}}), absl::OkStatus());
    scene.cluster.Run(Seconds(5));
    const auto epoch_of = [&](size_t node) { return scene.cluster.core(node).layouts().mark().epoch; };
    EXPECT_TRUE(takes != 0 || epoch_of(scene.first) < epoch_of(other));
    for (size_t node = 0; node < 3; ++node) EXPECT_EQ(scene.PutAt(node, "milk"), absl::OkStatus()) << node;
  }
}

TEST(ImpairedCoordinator, ASlowReplicaIsPreferredToOneThatCannotStoreALayout) {
  HangScene scene(3, ConflictRule::kLinearizable);
  const View& view = *scene.cluster.core(0).layouts().view;
  const ReplicaSet replicas = ReplicaSet::Of(view, *view.Keyspace(scene.kKeyspace), TokenOf(scene.kKey));
  // The two nodes that are no replicas keep the first replica's round trips short.
  const auto is_slow = [=](size_t node) { return replicas.SlotOf(NodeId{node + 1}) > 0; };
  scene.cluster.delays = [=](size_t from, size_t to) {
    return from != to && (is_slow(from) || is_slow(to)) ? Millis(50) : Duration();
  };
  scene.cluster.node(scene.first).FillDisk(StoreHealth::Takes::kNothing);
  const size_t second = replicas[1].value - 1;
  ASSERT_EQ(scene.cluster.Change(second, LayoutChange::Create{{.name = "more", .n = 3}}), absl::OkStatus());
  scene.cluster.Run(Seconds(5));
  const PutCall put = {.keyspace = scene.kKeyspace, .key = scene.kKey, .value = "milk"};
  EXPECT_EQ(scene.cluster.Ask(second, put).status, absl::OkStatus());
  EXPECT_EQ(scene.cluster.core(second).consensus().decided, 1);
}

TEST(ImpairedCoordinator, IfAllNodesAreDistantTheFirstReplicaStays) {
  ImpairedScene scene(ConflictRule::kLinearizable);
  scene.cluster.delays = [](size_t from, size_t to) { return from == to ? Duration() : Millis(100); };
  scene.cluster.Run(Seconds(5));
  EXPECT_EQ(scene.PutAt(scene.first, "milk"), absl::OkStatus());
  EXPECT_EQ(scene.forwards, 0);
}

}  // namespace
}  // namespace gyre::sim
