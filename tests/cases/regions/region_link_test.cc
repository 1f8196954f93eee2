// What the distance and the rate of the link between regions may cost. Times are simulated.
#include "tests/cases/regions/two_regions.h"

namespace gyre::cases {
namespace {

// The east offers `puts` of 10 kB in each tenth of a second, for 30 s. Returns the time of the slowest put to
// `locks`, until all hints are delivered.
Duration SlowestLockBeside(TwoRegions& regions, const std::string& keyspace, int puts) {
  ScriptedCluster& cluster = regions.cluster;
  regions.bytes_per_second = 625'000;
  Duration slowest = {};
  int step = 0;
  for (; step < 300 || (cluster.HintsHeld() > 0 && step < 900); ++step) {
    for (int i = 0; step < 300 && i < puts; ++i) {
      regions.PutInBackground(
          static_cast<size_t>(i % 3),
          {.keyspace = keyspace, .key = KeyOf(step * puts + i), .value = std::string(10'000, 'v')});
    }
    if (step % 5 == 0) {
      const auto note = [&, begun = cluster.now()](const CallResult& result) {
        EXPECT_TRUE(result.status.ok()) << result.status;
        slowest = std::max(slowest, cluster.now() - begun);
      };
      cluster.AskLater(kE1, PutCall{.keyspace = "locks", .key = KeyOf(step)}, note, Seconds(10));
    }
    cluster.Run(Millis(100));
  }
  EXPECT_EQ(cluster.HintsHeld(), 0U);
  cluster.Run(Seconds(11));
  cluster.Quiesce();
  return slowest;
}

TEST(RegionLinkTest, LocalPutsLeaveRoomForCallsThatMustCross) {
  TwoRegions regions({.more = {LocksIn(2, 2)}});
  EXPECT_LT(SlowestLockBeside(regions, "default", 4), Seconds(4));
}

TEST(RegionLinkTest, SoDoGlobalPutsThatHaveAQuorumAtHome) {
  for (const ConflictRule rule : {ConflictRule::kSiblings, ConflictRule::kLinearizable}) {
    KeyspaceSpec items = InRegions("items", 3, 2, /*local=*/false);
    items.conflict = rule;
    TwoRegions regions({.more = {LocksIn(2, 2), items}});
    EXPECT_LT(SlowestLockBeside(regions, "items", 5), Seconds(5));
  }
}

TEST(RegionLinkTest, ALateLinkIsUsedWhenANearReplicaIsSilent) {
  TwoRegions regions({.first = InRegions("default", 3, 2, /*local=*/false), .more = {LocksIn(3, 2)}});
  ScriptedCluster& cluster = regions.cluster;
  const std::vector<size_t> replicas = cluster.ReplicasOf("cart");
  regions.one_way = Millis(700);
  cluster.Put(replicas[0], {.key = "cart"});
  cluster.Run(Seconds(2));
  cluster.SetFilter([&](size_t, size_t to, const Message&) { return to != replicas[1]; });
  EXPECT_LT(regions.TimeOf(replicas[0], PutCall{.key = "cart"}), Seconds(2));
  EXPECT_LT(regions.TimeOf(replicas[0], PutCall{.keyspace = "locks", .key = "cart"}), Seconds(4));
}

// A receiver trusts that a record has seen every delete below the cut that it carries.
TEST(RegionLinkTest, ALateCopyCarriesTheCutOfItsWrite) {
  TwoRegions regions({.first = InRegions("default", 3, 2, /*local=*/false)});
  ScriptedCluster& cluster = regions.cluster;
  const std::vector<size_t> replicas = cluster.ReplicasOf("cart");
  ASSERT_TRUE(cluster.RunUntil([&] { return !cluster.CutOfAll(replicas[0]).is_zero(); }));
  regions.one_way = Millis(700);
  cluster.Put(replicas[0], {.key = "cart"});
  cluster.Run(Seconds(2));
  std::map<OpId, Timestamp> cuts;  // As each write was sent within the east.
  int overtaken = 0;
  cluster.SetFilter([&](size_t from, size_t to, const Message& message) {
    const auto* const store = std::get_if<peer::StoreRow>(&message.body);
    if (from != replicas[0] || store == nullptr || store->repair || KindOf(message.op) != OpKind::kCall)
      return true;
    if (to == replicas[2]) cuts[message.op] = store->cut;
    if (to == replicas[3] && cuts.contains(message.op)) {
      EXPECT_EQ(store->cut, cuts[message.op]);
      if (cuts.rbegin()->second > cuts[message.op]) ++overtaken;
    }
    return to != replicas[1];
  });
  for (int i = 0; i < 3000 && overtaken < 2; ++i) {
    regions.PutInBackground(replicas[0], {.key = KeyOf(i)});
    cluster.Run(Millis(100));
  }
  EXPECT_GE(overtaken, 2);
}

TEST(RegionLinkTest, HintsForTheWestLeaveRoomForThoseOfTheEast) {
  TwoRegions regions({.limits = {.hint_bytes = 4000}});
  ScriptedCluster& cluster = regions.cluster;
  regions.CutLink();
  for (int i = 0; i < 100; ++i) cluster.Put(kE1, {.key = KeyOf(i)});
  uint64_t bytes = 0;
  for (const auto& [node, count] : cluster.core(kE1).replica().hints().by_node()) bytes += count.bytes;
  EXPECT_GT(bytes, 1900U);
  EXPECT_LE(bytes, 2000U);
  cluster.Kill(kE2);
  cluster.Put(kE1, {.key = "cart"});
  cluster.Run(Millis(200));
  EXPECT_TRUE(cluster.core(kE1).replica().hints().by_node().contains(cluster.node(kE2).id()));
}

TEST(RegionLinkTest, TheStableCutStaysYoungBesideHotKeysInTenKeyspaces) {
  TwoRegions::Options options;
  for (int i = 0; i < 10; ++i) {
    options.more.push_back(InRegions(KeyOf(i), 3, 3, /*local=*/true));
    if (i % 2 == 0) options.more.back().partition.bytes = 1;
  }
  TwoRegions regions(options);
  ScriptedCluster& cluster = regions.cluster;
  int advances = 0;
  Timestamp cut;
  for (int step = 0; step < 1000; ++step) {
    for (int i = 0; i < 10; ++i)
      regions.PutInBackground(step % 2 == 0 ? kE2 : kW2, {.keyspace = KeyOf(i), .key = "hot"});
    cluster.Run(Millis(40));
    if (std::exchange(cut, cluster.CutOfAll(kE1)) != cluster.CutOfAll(kE1)) ++advances;
  }
  const uint64_t age_ms = cluster.core(kE1).replica().cuts().confirmed.millis() - cut.millis();
  EXPECT_GE(advances, 3);
  EXPECT_LT(age_ms, 20'000U);
}

TEST(RegionLinkTest, ANewDiskAnswersAndVotesWithoutWaitingForASlowWest) {
  TwoRegions regions({.more = {LocksIn(3, 0)}});
  ScriptedCluster& cluster = regions.cluster;
  for (const char* const keyspace : {"default", "locks"})
    cluster.Put(kE1, {.keyspace = keyspace, .key = "cart", .value = "milk"});
  cluster.Quiesce();
  regions.one_way = Seconds(20);
  cluster.Kill(kE2);
  cluster.node(kE2).LoseDisk();
  cluster.Start(kE2);
  Layouts layouts = cluster.core(kE1).layouts();
  layouts.witnesses = Witnesses::kReplicas;
  cluster.node(kE2).Push(NewLayouts{layouts});
  cluster.Run(Seconds(5));
  cluster.Kill(kE3);
  cluster.Run(Millis(100));
  for (const char* const keyspace : {"default", "locks"})
    EXPECT_EQ(cluster.Get(kE1, {.keyspace = keyspace, .key = "cart"}).values.size(), 1U) << keyspace;
  EXPECT_TRUE(cluster.core(kE2).replica().refilling());
}

}  // namespace
}  // namespace gyre::cases
