// What lanes do about nodes that are given up.
#include <gtest/gtest.h>
#include <string>
#include <vector>

#include "tests/cases/scripted_cluster.h"

namespace gyre::cases {
namespace {

using Texts = std::vector<std::string>;

TEST(GivenUpNode, HoldsBackNeitherTombstonesNorARefill) {
  ScriptedCluster c;
  for (const char* key : {"gone", "kept"}) c.Put(0, {.key = key, .value = "v", .w = kAll});
  c.Kill(2);
  c.node(1).LoseDisk();
  c.Start(1);
  c.Run(Seconds(30));
  ASSERT_TRUE(c.core(1).replica().refilling());
  c.GiveUp(2);
  ASSERT_TRUE(c.RunUntil([&] { return !c.core(1).replica().refilling(); }));
  EXPECT_EQ(c.Values(1, "kept", {}), Texts{"v"});
  c.Delete(0, {.key = "gone"});
  c.Run(Seconds(1));
  ASSERT_TRUE(c.RunUntilCollected());
  EXPECT_EQ(c.RowsOnDisk(0), 1u);
}

TEST(GivenUpNode, MakesNoQuorumSmaller) {
  ScriptedCluster c;
  c.Kill(2);
  c.GiveUp(2);
  c.Run(Seconds(1));
  EXPECT_EQ(c.Ask(0, PutCall{.key = "k", .value = "v", .w = kAll}).status.code(),
            absl::StatusCode::kUnavailable);
}

TEST(GivenUpNode, IsRefusedThoughItRuns) {
  ScriptedCluster c;
  c.GiveUp(2);
  c.Run(Millis(10));
  EXPECT_FALSE(c.Ask(2, PutCall{.key = "k", .value = "v"}).status.ok());
  c.Run(Seconds(30));
  EXPECT_EQ(c.RowsOnDisk(0), 0u);
  EXPECT_EQ(c.RowsOnDisk(1), 0u);
}

// Node 1 would take writes of node 2 behind the back of node 0.
TEST(GivenUpNode, IsWaitedForUntilAllOthersRefuseIt) {
  ScriptedCluster c;
  c.Run(Seconds(30));
  c.GiveUp(2, /*told=*/{0});
  c.Run(Seconds(2));
  const Timestamp confirmed = c.core(0).replica().cuts().confirmed;
  c.Run(Seconds(30));
  EXPECT_EQ(c.core(0).replica().cuts().confirmed, confirmed);
  c.GiveUp(2);
  c.Run(Seconds(30));
  EXPECT_GT(c.CutOfAll(0), confirmed);
}

TEST(GivenUpNode, AHintForItStaysWhileAnotherReplicaIsAway) {
  ScriptedCluster c({.nodes = 4, .keyspaces = {{.name = "one", .r = {}, .w = kOne}}});
  const std::vector<size_t> replicas = c.ReplicasOf("k");
  c.Kill(replicas[1]);
  c.Kill(replicas[2]);
  c.GiveUp(replicas[1]);
  c.Run(Seconds(1));
  c.Put(replicas[0], {.keyspace = "one", .key = "k", .value = "v", .w = ReplicaCount{}});
  const size_t fallback = 6 - replicas[0] - replicas[1] - replicas[2];
  int sent_in_vain = 0;
  c.SetFilter([&](size_t from, size_t, const Message& message) {
    if (from == fallback && std::holds_alternative<peer::StoreRow>(message.body)) ++sent_in_vain;
    return true;
  });
  c.Run(Seconds(30));
  EXPECT_EQ(c.RowsOnDisk(fallback, Table::kHints), 1u);
  EXPECT_EQ(sent_in_vain, 0) << "it cannot be erased before all the other replicas have confirmed it";
  c.Start(replicas[2]);
  EXPECT_TRUE(c.RunUntil([&] { return c.HintsHeld() == 0; }));
}

TEST(GivenUpNode, AHintForItStaysWhileAnotherReplicaRefusesIt) {
  ScriptedCluster c({.nodes = 4});
  const std::vector<size_t> replicas = c.ReplicasOf("k");
  c.Kill(replicas[1]);
  c.GiveUp(replicas[1]);
  c.node(replicas[2]).SetDiskFull(true);
  c.Run(Seconds(1));
  c.Put(replicas[0], {.key = "k", .value = "v"});
  c.Run(Seconds(30));
  EXPECT_EQ(c.RowsOnDisk(6 - replicas[0] - replicas[1] - replicas[2], Table::kHints), 1u);
  c.node(replicas[2]).SetDiskFull(false);
  EXPECT_TRUE(c.RunUntil([&] { return c.HintsHeld() == 0; }));
  EXPECT_EQ(c.RowsOnDisk(replicas[2]), 1u);
}

TEST(GivenUpNode, AHintForItStaysWhereTheOtherReplicasAreNoQuorum) {
  ScriptedCluster c({.nodes = 4});
  const std::vector<size_t> replicas = c.ReplicasOf("k");
  for (const size_t node : {replicas[1], replicas[2]}) {
    c.Kill(node);
    c.GiveUp(node);
  }
  c.Run(Seconds(1));
  c.Put(replicas[0], {.key = "k", .value = "v"});
  c.Run(Seconds(30));
  EXPECT_EQ(c.RowsOnDisk(6 - replicas[0] - replicas[1] - replicas[2], Table::kHints), 1u);
}

TEST(GivenUpNode, ARowOfWhichAllNewReplicasAreGivenUpIsNotDropped) {
  ScriptedCluster c({.nodes = 2, .members = 1});
  c.Put(0, {.key = "k", .value = "v", .w = kOne});
  c.Kill(1);
  c.BeginMove(c.WithMembers({1}));
  c.GiveUp(1);
  ASSERT_TRUE(c.RunUntil([&] { return !c.moving(); }));
  c.Run(Seconds(30));
  EXPECT_EQ(c.RowsOnDisk(0), 1u);
}

}  // namespace
}  // namespace gyre::cases
