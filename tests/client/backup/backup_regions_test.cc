// What regions change about backups and restores.
#include "client/backup/format/place.h"
#include "client/backup/restore/copies.h"
#include "client/backup/restore/crossing.h"
#include "client/backup/take/coverage.h"
#include "client/sdk/admin/cluster_ring.h"
#include "tests/client/backup/fake_cluster.h"

namespace gyre::backup {
namespace {

using testing::ElementsAre;
using testing::HasSubstr;

std::vector<CopiesInRegion> CopiesOfText(std::string_view text) {
  return SdkCopiesOf(ParseCopies(text).value());
}

// The members are numbered from 1, region by region.
ClusterInfo ClusterOfRegions(std::string_view members) {
  ClusterInfo cluster = {.active_layouts = 1};
  for (const auto& [region, count] : CopiesOfText(members)) {
    cluster.regions.push_back(region);
    for (uint32_t i = 0; i < count; ++i) {
      const uint64_t id = cluster.nodes.size() + 1;
      cluster.nodes.push_back(
          {.id = ToHex(id), .weight = 1, .member = true, .tokens = {id << 60}, .region = region});
    }
  }
  cluster.region = cluster.regions.front();
  return cluster;
}

TEST(BackupRegions, AWriteIsMissedIfTheUnreadNodesAreAQuorumOfSomeGroup) {
  ClusterInfo cluster = ClusterOfRegions("east=3,west=3,north=1");
  cluster.keyspaces = {
      {.id = 1, .name = "local", .copies = CopiesOfText("east=3,west=3"), .local_quorums = true},
      {.id = 2, .name = "global", .copies = CopiesOfText("east=3,west=2")},
      {.id = 3, .name = "eastern", .copies = CopiesOfText("east=3")}};
  const Coverage coverage(cluster);
  EXPECT_THAT(coverage.MayMissWrites({ToHex(1), ToHex(4), ToHex(7)}), ElementsAre());
  EXPECT_THAT(coverage.MayMissWrites({ToHex(4), ToHex(5), ToHex(6)}), ElementsAre("local"));
  EXPECT_THAT(coverage.MayMissWrites({ToHex(1), ToHex(4), ToHex(5)}), ElementsAre("local", "global"));
  cluster.active_layouts = 2;
  cluster.keyspaces.resize(1);
  cluster.other_keyspaces = cluster.keyspaces;
  cluster.keyspaces[0].local_quorums = false;
  EXPECT_THAT(Coverage(cluster).MayMissWrites({ToHex(4), ToHex(5)}), ElementsAre("local"));
}

TEST(BackupRegions, OnlySeveralRegionsChangeTheHead) {
  MemoryStore store;
  FakeCluster cluster(7);
  cluster.keyspaces[1] = {"carts"};
  cluster.regions = {"east"};
  const std::string of_one = EncodeGeneration(cluster.BackUp(store).value().generation);
  EXPECT_THAT(of_one, testing::Not(HasSubstr("east")));
  cluster.regions = {"west", "east"};
  const std::string of_two = EncodeGeneration(cluster.BackUp(store).value().generation);
  EXPECT_THAT(of_two, HasSubstr(R"("copies":"west=1,east=1","local_quorums":true)"));
  EXPECT_EQ(EncodeGeneration(DecodeGeneration(of_two).value()), of_two);
}

TEST(BackupRegions, TheOwnRegionIsReadFirst) {
  MemoryStore store;
  FakeCluster cluster(7);
  cluster.keyspaces[1] = {"carts"};
  cluster.regions = {"east", "west"};
  ASSERT_TRUE(cluster.BackUp(store, {.cluster = {.region = "west"}}).ok());
  EXPECT_THAT(cluster.read, ElementsAre(ToHex(2), ToHex(1)));
  EXPECT_TRUE(absl::IsInvalidArgument(cluster.BackUp(store, {.cluster = {.region = "wets"}}).status()));
}

// "N COPIES QUORUMS WARNINGS", or the error.
std::string Placed(const ClusterInfo& cluster, KeyspaceInfo saved,
                   const std::vector<CopiesInRegion>& wanted = {}) {
  SavedKeyspace keyspace = {std::move(saved)};
  const auto warnings = ChooseCopies(cluster, wanted, std::array{&keyspace});
  if (!warnings.ok()) return warnings.status().ToString();
  return std::to_string(keyspace.n) + " " + CopiesText(RingCopiesOf(keyspace.copies)) +
         (keyspace.local_quorums ? " local " : " global ") + std::to_string(warnings->size());
}

TEST(RestoreRegions, AKeyspaceGetsItsOldCopiesOrItsHomesNumberOrNoGuess) {
  const KeyspaceInfo carts = {
      .name = "carts", .n = 2, .copies = CopiesOfText("west=2,east=3"), .local_quorums = true};
  EXPECT_EQ(Placed(ClusterOfRegions("east=3,west=3"), carts), "2 west=2,east=3 local 0");
  EXPECT_EQ(Placed(ClusterOfRegions("oslo=3"), carts), "2  global 1");
  EXPECT_THAT(Placed(ClusterOfRegions("east=2,west=3"), carts), HasSubstr("east has 2 of the 3 members"));
  ClusterInfo other = ClusterOfRegions("oslo=4,rome=1");
  EXPECT_THAT(Placed(other, carts), testing::EndsWith("--copies oslo=3,rome=1"));
  EXPECT_THAT(Placed(other, {.name = "plain"}), testing::EndsWith("--copies oslo=3,rome=1"));
  EXPECT_THAT(Placed(other, {.name = "plain"}), HasSubstr("comes from a cluster with one region"));
  EXPECT_EQ(Placed(other, carts, CopiesOfText("oslo=3,rome=1")), "3 oslo=3,rome=1 local 0");
  EXPECT_THAT(Placed(other, carts, CopiesOfText("olso=3")), HasSubstr("INVALID_ARGUMENT: --copies"));
  other.keyspaces = {{.name = "dynamodb",
                      .conflict = "linearizable",
                      .partition_until = "/",
                      .copies = CopiesOfText("rome=1")}};
  EXPECT_EQ(Placed(other, {.name = "dynamodb.orders.0123456789ab"}), "1 rome=1 global 0");
  other.keyspaces[0].name = "carts";
  EXPECT_THAT(Placed(other, carts), testing::EndsWith(" 1")) << "it exists, but in fewer regions";
}

TEST(RestoreRegions, CountsThatFittedOtherCopiesBecomeQuorums) {
  const ClusterInfo cluster = ClusterOfRegions("east=3,west=3");
  SavedKeyspace carts = {{.name = "carts", .r = Replicas::One(), .w = Replicas::Count(3)}};
  EXPECT_EQ(ChooseCopies(cluster, CopiesOfText("west=3"), std::array{&carts}).value().size(), 0U);
  EXPECT_EQ(carts.w, Replicas::Count(3));
  EXPECT_EQ(ChooseCopies(cluster, CopiesOfText("east=3,west=3"), std::array{&carts}).value().size(), 1U);
  EXPECT_EQ(carts.r, Replicas::Quorum());
  EXPECT_EQ(carts.w, Replicas::Quorum());
}

TEST(RestoreRegions, ItResumesWhereItBeganWhileThatRegionExists) {
  ClusterInfo cluster = ClusterOfRegions("east=1,west=1");
  EXPECT_EQ(DecodePlace(EncodePlace({.region = "west"})).value().region, "west");
  EXPECT_EQ(RegionOfRestore({}, cluster, "").value(), "east");
  EXPECT_EQ(RegionOfRestore({}, cluster, "west").value(), "west");
  EXPECT_THAT(RegionOfRestore({.region = "east"}, cluster, "west").status().ToString(),
              HasSubstr("--region west"));
  cluster.nodes[1].given_up = true;
  EXPECT_EQ(RegionOfRestore({}, cluster, "west").value(), "east");
}

TEST(RestoreRegions, ItWaitsForTheStableCutWhileHintsDrain) {
  ClusterInfo cluster = ClusterOfRegions("east=1,west=1");
  int seconds = 0;
  const auto pause = [&] {
    cluster.nodes[0].hints_held -= cluster.nodes[0].hints_held > 0 ? 1 : 0;
    return absl::Seconds(++seconds);
  };
  const CrossingWait wait = {[&] { return cluster; }, pause, absl::Seconds(2), absl::Seconds(30)};
  cluster.nodes[0].hints_held = 100;
  EXPECT_TRUE(absl::IsUnavailable(AwaitCrossing(wait)));
  EXPECT_EQ(std::exchange(seconds, 0), 131);
  cluster.stable_cut.lag_ms = 15'000;
  EXPECT_EQ(AwaitCrossing(wait), absl::OkStatus());
  EXPECT_EQ(seconds, 20);
}

}  // namespace
}  // namespace gyre::backup
