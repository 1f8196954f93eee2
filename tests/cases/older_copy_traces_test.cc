// What lanes do about a node that was started from an older copy of its disk.
#include <gtest/gtest.h>
#include <string>
#include <vector>

#include "tests/cases/scripted_cluster.h"

namespace gyre::cases {
namespace {

using Texts = std::vector<std::string>;

void SetBack(ScriptedCluster& c, size_t node, const sim::SimNode::Copy& copy) {
  c.Kill(node);
  c.node(node).PutBack(copy);
  c.Start(node);
}

// As a node starts again once it has noticed that it is an older copy.
void StartToRefill(ScriptedCluster& c, size_t node, const sim::SimNode::Copy& copy) {
  c.Kill(node);
  c.node(node).PutBack(copy);
  c.node(node).FillAnew();
  c.Start(node);
}

// Only node 2 gets the put. Its disk is copied, fails, and is refilled without the put.
sim::SimNode::Copy CopyWithLostWrite(ScriptedCluster& c, const PutCall& put) {
  c.Part({2});
  c.Run(Seconds(1));
  c.Put(2, put);
  sim::SimNode::Copy copy = c.node(2).CopyDisk();
  c.Kill(2);
  c.node(2).LoseDisk();
  c.Mend();
  c.Start(2);
  c.Quiesce();
  return copy;
}

// Nodes 0 and 1 take the next cut, and do not hear that node 2 has taken it, too.
void RaiseTheCutButNotThatOfAll(ScriptedCluster& c) {
  const Timestamp cut = c.node(2).DurableCuts().cut;
  c.SetFilter([cut](size_t from, size_t, const Message& message) {
    const auto* const state = std::get_if<peer::Heartbeat>(&message.body);
    return state == nullptr || from != 2 || state->cuts.cut <= cut;
  });
  ASSERT_TRUE(c.RunUntil(
      [&] { return c.core(0).replica().cuts().cut > cut && c.core(1).replica().cuts().cut > cut; }));
}

void PutAndWait(ScriptedCluster& c, const std::string& key) {
  c.Put(0, {.key = key, .value = "v", .w = kAll});
}

void DeleteAndCollect(ScriptedCluster& c, const std::string& key) {
  c.Delete(0, {.key = key});
  c.Run(Seconds(1));
  ASSERT_TRUE(c.RunUntilCollected());
}

TEST(SetBackDisk, RefillsWithoutAWaitForEachRangeThatDiffers) {
  ScriptedCluster c({.nodes = 5});
  const sim::SimNode::Copy copy = c.node(2).CopyDisk();
  for (int i = 0; i < 200; ++i) PutAndWait(c, KeyOf(i));
  const size_t rows = c.RowsOnDisk(2);
  StartToRefill(c, 2, copy);
  const Instant begun = c.now();
  ASSERT_TRUE(c.RunUntil([&] { return !c.core(2).replica().refilling(); }));
  EXPECT_LT((c.now() - begun).count(), Seconds(4).count());
  EXPECT_EQ(c.RowsOnDisk(2), rows);
}

TEST(SetBackDisk, IsNoticedThoughAllMembersWereRestarted) {
  ScriptedCluster c;
  PutAndWait(c, "k");
  const sim::SimNode::Copy copy = c.node(2).CopyDisk();
  DeleteAndCollect(c, "k");
  for (const size_t node : {0, 1}) c.Kill(node);
  SetBack(c, 2, copy);
  c.Start(0);
  ASSERT_TRUE(c.RunUntil([&] { return c.core(2).steps().older_copy; }, Seconds(1)));
  EXPECT_EQ(c.Ask(2, GetCall{.key = "k", .r = kOne}).status.code(), absl::StatusCode::kUnavailable);
  const uint32_t incarnation = c.core(2).replica().clock().actor().incarnation;
  c.Kill(2);
  c.node(2).FillAnew();
  c.Start(2);
  c.Start(1);
  c.Quiesce();
  EXPECT_EQ(c.Values(2, "k"), Texts());
  EXPECT_GT(c.core(2).replica().clock().actor().incarnation, incarnation + (uint32_t{1} << 30));
}

TEST(SetBackDisk, AnswersNobodyBeforeAMemberHasToldItsCut) {
  ScriptedCluster c;
  PutAndWait(c, "k");
  const sim::SimNode::Copy copy = c.node(2).CopyDisk();
  DeleteAndCollect(c, "k");
  c.SetFilter([](size_t, size_t to, const Message& message) {
    return to != 2 || !std::holds_alternative<peer::Heartbeat>(message.body);
  });
  SetBack(c, 2, copy);
  c.Run(Seconds(1));
  EXPECT_EQ(c.Ask(2, GetCall{.key = "k", .r = kOne}).status.code(), absl::StatusCode::kUnavailable);
  EXPECT_FALSE(c.Ask(0, GetCall{.key = "k", .r = kAll}).status.ok());
}

// The others hold a higher cut than the copy, but do not know yet that all did. If the copy took that cut, it
// would claim that the row which it lacks was deleted.
TEST(SetBackDisk, ThatIsTooNewToBeNoticedTakesNoCutBeforeItHasExchanged) {
  ScriptedCluster c;
  c.Run(Seconds(25));
  const sim::SimNode::Copy copy = c.node(2).CopyDisk();
  const Timestamp cut = c.node(2).DurableCuts().cut;
  RaiseTheCutButNotThatOfAll(c);
  c.SetFilter([](size_t from, size_t to, const Message& message) {
    return !std::holds_alternative<peer::CompareSums>(message.body) || (from != 2 && to != 2);
  });
  SetBack(c, 2, copy);
  c.Run(Seconds(30));
  ASSERT_FALSE(c.core(2).steps().older_copy);
  EXPECT_EQ(c.core(2).replica().cuts().cut, cut);
}

// Where a keyspace has one replica, no cut holds for all that a node fills.
TEST(SetBackDisk, TwoThatRefillDoNotHandEachOtherDeletedValues) {
  ScriptedCluster c({.keyspaces = {{.name = "single", .n = 1, .r = {}, .w = {}}}});
  PutAndWait(c, "k");
  const std::vector<sim::SimNode::Copy> copies = {c.node(1).CopyDisk(), c.node(2).CopyDisk()};
  DeleteAndCollect(c, "k");
  for (const size_t node : {1, 2}) {
    c.Kill(node);
    c.node(node).PutBack(copies[node - 1]);
    c.node(node).FillAnew();
  }
  c.Start(1);
  c.Run(Seconds(10));
  EXPECT_EQ(c.RowsOnDisk(1), 1u) << "node 2 may be a full replica that has the value";
  // Node 2 says that it refills, and learns nothing from node 0.
  c.SetFilter([](size_t from, size_t to, const Message&) { return from != 0 || to != 2; });
  c.Start(2);
  ASSERT_TRUE(c.RunUntil([&] { return c.RowsOnDisk(1) == 0; }));
  c.Part({0});
  c.Run(Seconds(30));
  ASSERT_EQ(c.RowsOnDisk(2), 1u);
  EXPECT_EQ(c.RowsOnDisk(1), 0u);
}

// The only replica with a cut fetches other ranges, and is cut off before the second copy starts.
TEST(SetBackDisk, BorrowsTheCutOfAReplicaThatGainsRanges) {
  ScriptedCluster c({.keyspaces = {{.name = "single", .n = 1, .r = {}, .w = {}}}});
  PutAndWait(c, "k");
  const sim::SimNode::Copy copy = c.node(2).CopyDisk();
  DeleteAndCollect(c, "k");
  c.Kill(1);
  c.Kill(2);
  Layout next = c.view().layout;
  next.keyspaces.back().n = 3;
  c.BeginMove(next);
  c.node(1).LoseDisk();
  c.Start(1);
  c.Run(Seconds(5));
  ASSERT_TRUE(c.core(0).replica().state().has_incoming_ranges());
  c.Part({0});
  c.node(2).PutBack(copy);
  c.node(2).FillAnew();
  c.Start(2);
  c.Run(Seconds(30));
  EXPECT_EQ(c.RowsOnDisk(1), 0u);
}

// Both replicas are older copies, and only one of them is new enough to know of the delete.
TEST(SetBackDisk, KeepsItsTombstonesWhileNoReplicaIsFull) {
  ScriptedCluster c({.keyspaces = {{.name = "pair", .n = 2, .r = {}, .w = {}}}});
  const std::vector<size_t> replicas = c.ReplicasOf("k", "pair");
  c.Put(0, {.keyspace = "pair", .key = "k", .value = "v", .w = kAll});
  std::vector<sim::SimNode::Copy> copies = {c.node(replicas[0]).CopyDisk()};
  c.Delete(0, {.keyspace = "pair", .key = "k", .w = kAll});
  copies.push_back(c.node(replicas[1]).CopyDisk());
  ASSERT_TRUE(c.RunUntilCollected());
  for (const size_t i : {0, 1}) {
    c.Kill(replicas[i]);
    c.node(replicas[i]).PutBack(copies[i]);
    c.node(replicas[i]).FillAnew();
  }
  c.Start(replicas[1]);
  c.Run(Seconds(15));
  c.Start(replicas[0]);
  ASSERT_TRUE(c.RunUntil([&] {
    return !c.core(replicas[0]).replica().refilling() && !c.core(replicas[1]).replica().refilling();
  }));
  EXPECT_TRUE(c.Get(0, {.keyspace = "pair", .key = "k", .r = kAll}).values.empty());
  EXPECT_TRUE(c.RunUntilCollected());
}

// The copy holds no cut, so it keeps a tombstone that the new replica has long been allowed to drop.
TEST(SetBackDisk, ItsTombstonesDoNotHoldUpARebalance) {
  ScriptedCluster c({.keyspaces = {{.name = "single", .n = 1, .r = {}, .w = {}}}});
  const size_t holder = c.ReplicasOf("k", "single").front();
  c.Put(0, {.keyspace = "single", .key = "k", .value = "v"});
  c.Delete(0, {.keyspace = "single", .key = "k"});
  const sim::SimNode::Copy copy = c.node(holder).CopyDisk();
  ASSERT_TRUE(c.RunUntilCollected());
  StartToRefill(c, holder, copy);
  ASSERT_TRUE(c.RunUntil([&] { return !c.core(holder).replica().refilling(); }));
  ASSERT_EQ(c.RowsOnDisk(holder), 1u);
  Layout next = c.view().layout;
  next.keyspaces.back().n = 2;
  c.BeginMove(next);
  EXPECT_TRUE(c.RunUntilMoved());
  EXPECT_TRUE(c.RunUntilCollected());
}

// Node 4 leaves and dies. The nodes that gain its ranges must compare with the copy, which must first become
// equal to them. So it has to drop tombstones by the cut of nodes that are still fetching.
TEST(SetBackDisk, RefillsBesideReplicasThatGainRanges) {
  constexpr int kKeys = 40;
  ScriptedCluster c({.nodes = 5});
  for (int i = 0; i < kKeys; ++i) PutAndWait(c, KeyOf(i));
  const sim::SimNode::Copy copy = c.node(2).CopyDisk();
  for (int i = 0; i < kKeys; ++i) c.Delete(0, {.key = KeyOf(i)});
  c.Run(Seconds(1));
  ASSERT_TRUE(c.RunUntilCollected());
  c.Kill(4);
  c.Kill(2);
  c.BeginMove(c.WithMembers({0, 1, 2, 3}));
  c.GiveUp(4);
  c.Run(Seconds(2));
  c.node(2).PutBack(copy);
  c.node(2).FillAnew();
  c.Start(2);
  ASSERT_TRUE(c.RunUntilMoved());
  EXPECT_FALSE(c.core(2).replica().refilling());
  EXPECT_TRUE(c.RunUntilCollected());
  EXPECT_TRUE(c.ScanAll(0).empty());
}

// With N = 1 some ranges have no replica with a cut, so neither the copy nor the new node gets one.
TEST(SetBackDisk, HandsNoDeletedValueToANodeThatJoins) {
  constexpr int kKeys = 500;  // so that the first range which it fetches has some
  ScriptedCluster c({.nodes = 4, .members = 3, .keyspaces = {{.name = "single", .n = 1, .r = {}, .w = {}}}});
  for (int i = 0; i < kKeys; ++i) PutAndWait(c, KeyOf(i));
  const sim::SimNode::Copy copy = c.node(1).CopyDisk();
  for (int i = 0; i < kKeys; ++i) c.Delete(0, {.key = KeyOf(i)});
  c.Run(Seconds(1));
  ASSERT_TRUE(c.RunUntilCollected());
  c.Kill(2);
  c.GiveUp(2);
  c.Kill(1);
  c.node(1).PutBack(copy);
  c.node(1).FillAnew();
  c.SetFilter([](size_t from, size_t to, const Message& message) {
    return from + to != 1 || !std::holds_alternative<peer::CompareSums>(message.body);
  });
  c.Start(1);
  c.BeginMove(c.WithMembers({0, 1, 3}));
  c.Run(Seconds(10));
  ASSERT_TRUE(c.core(1).replica().refilling());
  EXPECT_EQ(c.RowsOnDisk(3), 0u);
  c.SetFilter(nullptr);
  ASSERT_TRUE(c.RunUntilMoved());
  EXPECT_TRUE(c.ScanAll(3).empty());
}

// The others' cut has passed the lost write, so they refuse it.
TEST(SetBackDisk, GivesUpAWriteThatTheClusterHasLost) {
  for (const bool newer_sibling : {false, true}) {  // decides which side sends its row first
    ScriptedCluster c;
    const std::string empty = c.Put(0, {.key = "cart", .value = "", .w = kAll});
    const std::string milk = c.Put(0, {.key = "cart", .value = "milk", .w = kAll, .context = empty});
    const sim::SimNode::Copy copy =
        CopyWithLostWrite(c, {.key = "cart", .value = "tea", .w = kOne, .context = milk});
    if (newer_sibling) c.Put(0, {.key = "cart", .value = "rice", .w = kAll, .context = empty});
    c.Run(Seconds(60));
    StartToRefill(c, 2, copy);
    ASSERT_TRUE(c.RunUntil([&] { return !c.core(2).replica().refilling(); }));
    c.Quiesce();
    EXPECT_EQ(c.Values(0, "cart"), newer_sibling ? Texts({"milk", "rice"}) : Texts({"milk"}));
  }
}

// Nodes 0 and 1 have no row to answer with, and the cut of all is too low to tell anything about the write.
TEST(SetBackDisk, DropsALostWriteOfAKeyThatNoOtherReplicaHas) {
  ScriptedCluster c;
  PutAndWait(c, "k");
  DeleteAndCollect(c, "k");
  const sim::SimNode::Copy copy = CopyWithLostWrite(c, {.key = "cart", .value = "tea", .w = kOne});
  RaiseTheCutButNotThatOfAll(c);
  StartToRefill(c, 2, copy);
  const Timestamp write = c.OnDisk(2, "cart").versions.at(0).dot.counter;
  ASSERT_LT(c.CutOfAll(0), write);
  ASSERT_GT(c.core(0).replica().cuts().cut, write);
  ASSERT_TRUE(c.RunUntil([&] { return !c.core(2).replica().refilling(); }));
  for (const size_t node : {0, 1, 2}) EXPECT_EQ(c.RowsOnDisk(node), 0u) << node;
}

TEST(SetBackDisk, BringsALostWriteBackWhileNoTombstoneWasEverCollected) {
  ScriptedCluster c;
  const sim::SimNode::Copy copy = CopyWithLostWrite(c, {.key = "cart", .value = "tea", .w = kOne});
  RaiseTheCutButNotThatOfAll(c);
  StartToRefill(c, 2, copy);
  ASSERT_EQ(c.CutOfAll(0), Timestamp());
  ASSERT_TRUE(c.RunUntil([&] { return !c.core(2).replica().refilling(); }));
  for (const size_t node : {0, 1, 2}) EXPECT_EQ(c.RowsOnDisk(node), 1u) << node;
}

// "tea" would supersede "milk". Without "salt", the row would be a tombstone then, and be collected at once.
TEST(SetBackDisk, APutThroughItDoesNotBuildOnALostWrite) {
  ScriptedCluster c;
  const std::string empty = c.Put(0, {.key = "cart", .value = "", .w = kAll});
  const std::string milk = c.Put(0, {.key = "cart", .value = "milk", .w = kAll, .context = empty});
  const sim::SimNode::Copy copy =
      CopyWithLostWrite(c, {.key = "cart", .value = "tea", .w = kOne, .context = milk});
  c.Put(0, {.key = "cart", .value = "salt", .w = kAll, .context = empty});
  c.Run(Seconds(60));
  c.SetFilter([](size_t, size_t, const Message& message) {
    return !std::holds_alternative<peer::CompareRows>(message.body);
  });
  StartToRefill(c, 2, copy);
  c.Run(Seconds(2));
  ASSERT_EQ(c.OnDisk(2, "cart").versions.at(0).value, "tea");
  c.Put(2, {.key = "cart", .value = "rice", .w = kAll, .context = empty});
  c.SetFilter(nullptr);
  c.Quiesce();
  EXPECT_EQ(c.Values(0, "cart"), Texts({"milk", "rice", "salt"}));
}

// The other replicas have no row any more. "milk" must not stay as a sibling of the new value.
TEST(SetBackDisk, APutThroughItDoesNotBuildOnADeletedValue) {
  ScriptedCluster c;
  const std::string empty = c.Put(0, {.key = "cart", .value = "", .w = kAll});
  c.Put(0, {.key = "cart", .value = "milk", .w = kAll, .context = empty});
  const sim::SimNode::Copy copy = c.node(2).CopyDisk();
  DeleteAndCollect(c, "cart");
  c.SetFilter([](size_t, size_t, const Message& message) {
    return !std::holds_alternative<peer::CompareRows>(message.body);
  });
  StartToRefill(c, 2, copy);
  c.Run(Seconds(2));
  ASSERT_EQ(c.OnDisk(2, "cart").versions.at(0).value, "milk");
  c.Put(2, {.key = "cart", .value = "rice", .w = kAll, .context = empty});
  c.SetFilter(nullptr);
  c.Quiesce();
  EXPECT_EQ(c.Values(0, "cart"), Texts({"rice"}));
}

// A replica without a cut, such as one that has just joined, would take the deleted value.
TEST(SetBackDisk, DoesNotDeliverItsOldHints) {
  ScriptedCluster c({.nodes = 4});
  const std::vector<size_t> replicas = c.ReplicasOf("k");
  const size_t fallback = 0 + 1 + 2 + 3 - replicas[0] - replicas[1] - replicas[2];
  c.Kill(replicas[1]);
  c.Kill(replicas[2]);
  c.Run(Seconds(1));
  c.Put(replicas[0], {.key = "k", .value = "v"});
  c.Run(Seconds(1));
  ASSERT_GT(c.RowsOnDisk(fallback, Table::kHints), 0u);
  const sim::SimNode::Copy copy = c.node(fallback).CopyDisk();
  c.Start(replicas[1]);
  c.Start(replicas[2]);
  c.Quiesce();
  DeleteAndCollect(c, "k");
  int delivered = 0;
  c.SetFilter([&](size_t from, size_t, const Message& message) {
    if (from == fallback && std::holds_alternative<peer::StoreRow>(message.body)) ++delivered;
    return true;
  });
  SetBack(c, fallback, copy);
  ASSERT_TRUE(c.RunUntil([&] { return c.core(fallback).steps().older_copy; }));
  StartToRefill(c, fallback, copy);
  c.Quiesce();
  EXPECT_EQ(delivered, 0);
}

// The hint holds no value. It says that node 1 lacks the row of node 2, which is the deleted value here.
TEST(SetBackDisk, DoesNotDeliverItsOldRowForAHint) {
  ScriptedCluster c;
  c.Kill(1);
  c.Run(Seconds(1));
  c.Put(2, {.key = "k", .value = "v"});
  c.Run(Seconds(1));
  ASSERT_EQ(c.RowsOnDisk(2, Table::kHints), 1u);
  const sim::SimNode::Copy copy = c.node(2).CopyDisk();
  c.Start(1);
  c.Quiesce();
  DeleteAndCollect(c, "k");
  int delivered = 0;
  c.SetFilter([&](size_t from, size_t to, const Message& message) {
    if (from == 2 && to == 1 && std::holds_alternative<peer::StoreRow>(message.body)) ++delivered;
    return !std::holds_alternative<peer::CompareRows>(message.body);
  });
  SetBack(c, 2, copy);
  ASSERT_TRUE(c.RunUntil([&] { return c.core(2).steps().older_copy; }));
  StartToRefill(c, 2, copy);
  ASSERT_TRUE(c.RunUntil([&] { return c.RowsOnDisk(2, Table::kHints) == 0; }));
  EXPECT_EQ(delivered, 0);
}

// A node may wait for weeks to be added, and has heard the members' cuts only at its start.
TEST(SetBackDisk, IsNotSuspectedOfANewcomerThatHasWaitedLong) {
  ScriptedCluster c({.nodes = 4, .members = 3});
  c.Run(Seconds(60) + Millis(100));
  c.SetFilter([](size_t, size_t to, const Message& message) {
    return to != 3 || !std::holds_alternative<peer::Heartbeat>(message.body);
  });
  c.BeginMove(c.WithMembers({0, 1, 2, 3}));
  c.Run(Seconds(2));
  c.SetFilter(nullptr);
  ASSERT_TRUE(c.RunUntilMoved());
  c.Run(Seconds(5));
  EXPECT_FALSE(c.core(3).steps().older_copy);
}

TEST(SetBackDisk, IsNotSuspectedOfANodeThatHasRefilledOrJoined) {
  ScriptedCluster c({.nodes = 4, .members = 3, .keyspaces = {{.name = "single", .n = 1, .r = {}, .w = {}}}});
  PutAndWait(c, "k");
  DeleteAndCollect(c, "k");
  c.node(1).LoseDisk();
  c.Start(1);
  ASSERT_TRUE(c.RunUntil([&] { return !c.core(1).replica().refilling(); }));
  c.BeginMove(c.WithMembers({0, 1, 2, 3}));
  ASSERT_TRUE(c.RunUntil([&] { return !c.moving(); }));
  for (const size_t node : {1, 3}) {
    c.Kill(node);
    c.Start(node);
  }
  c.Run(Seconds(5));
  for (const size_t node : {1, 3}) EXPECT_FALSE(c.core(node).steps().older_copy) << node;
}

// The copy still has the layout that moves. All other replicas are gone, so what it fetched is the last copy.
TEST(SetBackDisk, FromARebalanceKeepsWhatItHadFetched) {
  ScriptedCluster c({.nodes = 2, .members = 1});
  c.Put(0, {.key = "k", .value = "v", .w = kOne});
  c.BeginMove(c.WithMembers({1}));
  ASSERT_TRUE(c.RunUntil([&] { return c.RowsOnDisk(1) == 1; }));
  c.Kill(0);
  c.Kill(1);
  ASSERT_TRUE(c.moving());
  c.node(1).FillAnew();
  c.Start(1);
  c.Run(Seconds(5));
  EXPECT_EQ(c.RowsOnDisk(1), 1u);
}

}  // namespace
}  // namespace gyre::cases
