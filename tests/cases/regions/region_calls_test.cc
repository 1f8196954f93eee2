// Each kind of call counts its quorum in its own group. Times are simulated.
#include "storage/format/context_codec.h"
#include "tests/cases/regions/two_regions.h"

namespace gyre::cases {
namespace {

TEST(RegionCallsTest, NoKindOfLocalCallWaitsForTheLink) {
  KeyspaceSpec carts = InRegions("default", 3, 3, /*local=*/true);
  carts.partition.until = "/";
  TwoRegions regions({.first = carts});
  const std::vector<Call> calls = {
      PutCall{.key = "cart/1", .value = "milk", .w = kAll},
      PutCall{.key = "cart/2", .value = "tea", .write_id = {1, 1}, .retry = true},
      GetCall{.key = "cart/1", .r = kAll},
      ScanCall{.r = kAll},
      ScanCall{.prefix = "cart/", .r = kAll, .range = ScanCall::Range{}},
      DeleteCall{.key = "cart/1"}};
  for (const size_t node : {kE2, kW2}) {
    for (const Call& call : calls) EXPECT_LT(regions.TimeOf(node, call), regions.one_way) << call.index();
  }
  regions.cluster.Quiesce();
}

TEST(RegionCallsTest, AnotherRegionNeverMakesUpForAMissingQuorum) {
  TwoRegions regions;
  ScriptedCluster& cluster = regions.cluster;
  cluster.SetFilter([](size_t, size_t to, const Message& message) {
    const bool stores = std::holds_alternative<peer::StoreRow>(message.body) ||
                        std::holds_alternative<peer::StorePage>(message.body);
    return !stores || !IsInWest(to);
  });
  EXPECT_EQ(cluster.Ask(kW1, PutCall{.key = "cart", .value = "milk"}).status.code(),
            absl::StatusCode::kUnknown);
  const PutPageCall page = {.puts = {{.key = "bag", .value = "tea", .write_id = {1, 1}}}};
  EXPECT_EQ(cluster.Ask(kW1, page).status.code(), absl::StatusCode::kUnknown);
}

TEST(RegionCallsTest, AFallbackStandsInOnlyForItsOwnGroup) {
  TwoRegions regions({.first = InRegions("default", 1, 1, /*local=*/true)});
  ScriptedCluster& cluster = regions.cluster;
  const size_t replica = cluster.ReplicasOf("cart")[1];
  cluster.Kill(replica);
  cluster.Run(Millis(100));
  const auto fallbacks = [&] {
    std::vector<bool> in_west;
    for (size_t node = 0; node < cluster.size(); ++node) {
      if (cluster.alive(node) && !cluster.core(node).replica().holds_no_data_hints())
        in_west.push_back(IsInWest(node));
    }
    return in_west;
  };
  cluster.Put(kE1, {.key = "cart", .value = "milk"});
  cluster.Run(Millis(200));
  EXPECT_TRUE(fallbacks().empty());
  EXPECT_LT(regions.TimeOf(replica == kW1 ? kW2 : kW1, PutCall{.key = "cart", .value = "tea"}),
            regions.one_way);
  EXPECT_EQ(fallbacks(), std::vector{true});
}

TEST(RegionCallsTest, GlobalCallsStayInAHomeThatHasAQuorum) {
  TwoRegions regions({.first = InRegions("default", 3, 2, /*local=*/false), .more = {LocksIn(3, 2)}});
  for (int i = 0; i < 20; ++i) {
    for (const char* const keyspace : {"default", "locks"}) {
      EXPECT_LT(regions.TimeOf(kE2, PutCall{.keyspace = keyspace, .key = KeyOf(i)}), Millis(15));
      EXPECT_LT(regions.TimeOf(kE3, GetCall{.keyspace = keyspace, .key = KeyOf(i)}), Millis(5));
    }
  }
}

TEST(RegionCallsTest, ANodeThatIsNoMemberDoesNotReadTheHomeInstead) {
  TwoRegions regions;
  for (const Call& call : std::vector<Call>{PutCall{.key = "cart"}, GetCall{.key = "cart"}, ScanCall{}}) {
    const absl::Status status = regions.cluster.Ask(kW4, call).status;
    EXPECT_EQ(status.code(), absl::StatusCode::kUnavailable);
    EXPECT_TRUE(std::string(status.message()).ends_with("Ask a member in your region")) << status;
    EXPECT_TRUE(regions.cluster.Ask(kW1, call).status.ok());
  }
}

TEST(RegionCallsTest, ARestoreKeepsAValueThatHasNotCrossed) {
  KeyspaceSpec carts = InRegions("default", 3, 3, /*local=*/true);
  carts.conflict = ConflictRule::kLastWriteWins;
  TwoRegions regions({.first = carts});
  ScriptedCluster& cluster = regions.cluster;
  regions.LoseCopies();
  cluster.Put(kW1, {.key = "cart", .value = "tea"});
  cluster.Run(Seconds(6));
  ASSERT_TRUE(cluster.OnDisk(kE1, "cart").empty());
  ASSERT_GT(cluster.core(kE1).replica().watermarks().write_bound(), cluster.OnDisk(kW1, "cart").seen.Max());
  PutCall restore = {
      .key = "cart", .value = "milk", .context = std::string(kRestoreContext), .write_id = {1, 2}};
  cluster.Put(kE1, restore);
  EXPECT_EQ(cluster.Values(kE1, "cart"), std::vector<std::string>{"tea"});

  regions.CutLink();
  restore.key = "bag";
  const PutPageCall page = {.puts = {{.key = "box", .value = "milk", .write_id = {1, 3}}}};
  EXPECT_EQ(cluster.Ask(kE1, restore).status.code(), absl::StatusCode::kUnavailable);
  EXPECT_EQ(cluster.Ask(kE1, page).status.code(), absl::StatusCode::kFailedPrecondition);
  for (const size_t node : {kW1, kW2, kW3}) cluster.GiveUp(node);
  cluster.Put(kE1, restore);
  EXPECT_TRUE(cluster.Ask(kE1, page).status.ok());
}

}  // namespace
}  // namespace gyre::cases
