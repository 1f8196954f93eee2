// The status judges each region by its own quorums, and does not take a cut link for dead nodes.
#include <absl/strings/str_join.h>
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "tests/client/console/made_up_cluster.h"

namespace gyre {
namespace {

using testing::ElementsAre;
using testing::HasSubstr;

// Nodes 1 to 3 are in the east, 4 to 6 in the west, and 7 in the north. Node 1 answers.
struct MadeUpRegions : MadeUpCluster {
  MadeUpRegions() : MadeUpCluster(7) {
    for (const char* region : {"east", "west", "north"}) topology().add_regions(region);
    topology().set_region("east");
    for (int i = 1; i <= 7; ++i) {
      node(i).set_region(topology().regions((i - 1) / 3));
      node(i).set_peer_address(node(i).name() + ":7401");
      for (const std::string& region : topology().regions()) {
        if (region != node(i).region()) SetLag(i, region, 0);
      }
    }
    topology().clear_keyspaces();
    Place("carts", {{"east", 3}, {"west", 3}}).set_local_quorums(true);
  }

  v1::Keyspace& Place(const std::string& name, const std::vector<RegionCopies>& copies) {
    v1::Keyspace& keyspace = AddKeyspace(name, static_cast<uint32_t>(copies[0].n));
    for (const RegionCopies& each : copies) {
      v1::RegionCopies& to = *keyspace.add_copies();
      to.set_region(each.region);
      to.set_n(static_cast<uint32_t>(each.n));
    }
    return keyspace;
  }
  void SetLag(int number, const std::string& region, double seconds) {
    SetMetric(number, "gyre_region_lag_seconds{peer_region=\"" + region + "\"}", seconds);
  }
  void LoseTheWest(const std::string& advice) {
    for (const int number : {4, 5, 6}) {
      Kill(number);
      Advise(advice, number, "gyre cluster " + advice);
    }
  }

  // The state of each region, and the kinds of the findings.
  std::string States() const {
    const health::Health report = Judge();
    std::vector<std::string> words;
    words.reserve(report.regions.size() + report.findings.size());
    for (const health::RegionHealth& region : report.regions) words.push_back(region.state);
    for (const health::Finding& finding : report.findings) words.push_back("+" + finding.kind);
    return absl::StrJoin(words, " ");
  }
  health::Step LastStep() const { return Judge().findings.at(0).steps.back(); }
};

TEST(HealthOfRegions, OneRegionIsNotMentioned) {
  MadeUpCluster cluster(3);
  cluster.topology().add_regions("east");
  for (const int number : {1, 2, 3}) cluster.node(number).set_region("east");
  EXPECT_TRUE(cluster.Judge().regions.empty());
  EXPECT_EQ(cluster.Judge().summary, MadeUpCluster(3).Judge().summary);
}

TEST(HealthOfRegions, EachGroupNeedsItsOwnQuorum) {
  MadeUpRegions cluster;
  EXPECT_EQ(cluster.Judge().summary, "Healthy: 7 of 7 nodes are up. Tolerates one node failure.");
  cluster.Kill(4);
  EXPECT_EQ(cluster.States(), "healthy degraded healthy +down");
  cluster.Kill(5);
  EXPECT_EQ(
      cluster.Judge().summary,
      "Unavailable: 5 of 7 nodes are up. Reads and writes lack a quorum for 100.0% of the keys in keyspace "
      "\"carts\". That affects clients in west.");
  cluster.topology().mutable_keyspaces(0)->set_local_quorums(false);
  EXPECT_EQ(cluster.Judge().verdict, "degraded");
}

TEST(HealthOfRegions, ARegionWithoutCopiesDependsOnTheHome) {
  MadeUpRegions cluster;
  for (const int number : {2, 3}) cluster.Kill(number);
  EXPECT_EQ(cluster.States(), "unavailable healthy unavailable +down");
}

TEST(HealthOfRegions, ARebalanceAlsoNeedsTheOldGroup) {
  MadeUpRegions cluster;
  cluster.topology().set_active_layouts(2);
  *cluster.status.mutable_other_ring() = cluster.topology().nodes();
  *cluster.status.mutable_other_keyspaces() = cluster.topology().keyspaces();
  cluster.status.mutable_other_keyspaces(0)->mutable_copies()->RemoveLast();
  for (const int number : {2, 3}) cluster.Kill(number);
  EXPECT_EQ(cluster.States(), "unavailable unavailable unavailable +down +rebalance");
}

TEST(HealthOfRegions, ASilentRegionMayStillAcknowledgeWrites) {
  MadeUpRegions cluster;
  cluster.LoseTheWest("give-up");
  cluster.SetLag(2, "west", 45);
  EXPECT_EQ(cluster.States(), "healthy unreachable healthy +region-unreachable");
  const health::Health report = cluster.Judge();
  EXPECT_EQ(
      report.summary,
      "Unavailable: 4 of 7 nodes are up. Region west cannot be reached. Elsewhere, every key has a quorum.");
  EXPECT_EQ(report.regions[0].lag_ms, std::nullopt);
  EXPECT_EQ(report.regions[1].lag_ms, 45'000);
  EXPECT_EQ(report.regions[2].lag_ms, 0);
  EXPECT_THAT(report.findings[0].steps[0].commands, ElementsAre("nc -vz -w 5 db-4 7401"));
  EXPECT_THAT(cluster.LastStep().text, HasSubstr("discards every write that has not been replicated"));
  EXPECT_THAT(cluster.LastStep().commands, ElementsAre("gyre cluster give-up " + MadeUpCluster::Id(4) + " " +
                                                       MadeUpCluster::Id(5) + " " + MadeUpCluster::Id(6)));
}

TEST(HealthOfRegions, TheLagIsUnknownWhileASenderIsDown) {
  MadeUpRegions cluster;
  cluster.Kill(2);
  cluster.SetLag(1, "west", 45);
  EXPECT_EQ(cluster.States(), "degraded healthy healthy +down");
  const health::Health report = cluster.Judge();
  EXPECT_FALSE(report.regions[0].lag_is_unknown);
  EXPECT_TRUE(report.regions[1].lag_is_unknown);
  EXPECT_EQ(report.regions[1].lag_ms, 45'000);
  cluster.Kill(4);
  (*cluster.facts(1).mutable_hints_for())[MadeUpCluster::RawId(4)] = 10;
  EXPECT_THAT(cluster.States(), testing::Not(HasSubstr("region-behind")));
}

TEST(HealthOfRegions, ATakeOverIsNotOfferedForOneDeadNodeBesideACutLink) {
  MadeUpRegions cluster;
  cluster.LoseTheWest("take-over");
  cluster.Kill(2);
  cluster.status.set_layout_blocked("too few");
  EXPECT_EQ(cluster.States(), "degraded unreachable healthy +region-unreachable +down +layout-blocked");
  EXPECT_THAT(cluster.LastStep().text, HasSubstr("discards"));
  EXPECT_EQ(cluster.Judge().findings[1].steps.size(), 1U);
}

TEST(HealthOfRegions, ARegionThatIsHeardThroughAThirdOnlyNeedsItsLink) {
  MadeUpRegions cluster;
  cluster.LoseTheWest("restore-link");
  EXPECT_EQ(cluster.States(), "healthy unreachable healthy +region-unreachable");
  EXPECT_THAT(cluster.LastStep().text, HasSubstr("repair it"));
}

TEST(HealthOfRegions, ALagNeedsAnOperatorOnlyIfItLasts) {
  MadeUpRegions cluster;
  cluster.SetLag(2, "west", 29);
  EXPECT_EQ(cluster.States(), "healthy healthy healthy");
  cluster.SetLag(3, "west", 30);
  (*cluster.facts(3).mutable_hints_for())[MadeUpCluster::RawId(4)] = 70;
  (*cluster.facts(5).mutable_hints_for())[MadeUpCluster::RawId(4)] = 1;
  cluster.Lasts(3, "hints_held", 30'000);
  EXPECT_EQ(cluster.States(), "healthy recovering healthy +region-behind");
  EXPECT_EQ(cluster.Judge().regions[1].hints_owed, 70U);
  cluster.SetLag(3, "west", 3600);
  EXPECT_EQ(cluster.States(), "healthy degraded healthy +region-behind");
  cluster.node(4).set_state_ms(60'000);
  EXPECT_EQ(cluster.States(), "healthy recovering healthy +region-behind");
}

TEST(HealthOfRegions, ALostRegionIsRemovedInTwoPlans) {
  MadeUpRegions cluster;
  cluster.LoseTheWest("replace");
  for (const int number : {4, 5, 6}) cluster.node(number).set_given_up(true);
  EXPECT_EQ(cluster.States(), "healthy lost healthy +given-up");
  EXPECT_EQ(cluster.LastStep().commands[0], "gyre cluster plan --copies '*:west=0' --out plan.json");
  cluster.topology().mutable_keyspaces(0)->mutable_copies()->RemoveLast();
  EXPECT_THAT(cluster.LastStep().commands[0], HasSubstr("plan --remove " + MadeUpCluster::Id(4)));
}

TEST(HealthOfRegions, KeyspacesWhoseHomeIsLostGetAnother) {
  MadeUpRegions cluster;
  cluster.LoseTheWest("replace");
  for (const int number : {4, 5, 6}) cluster.node(number).set_given_up(true);
  cluster.Place("spread", {{"west", 2}, {"east", 2}, {"north", 1}});
  cluster.Place("alone", {{"west", 2}});
  EXPECT_THAT(cluster.LastStep().text,
              HasSubstr("The keys of \"alone\" can be recovered only from a backup."));
  EXPECT_EQ(cluster.LastStep().commands[0],
            "gyre cluster plan --copies '*:west=0' --home spread:east --copies alone:east=2 --out plan.json");
}

TEST(HealthOfRegions, DynamoDbKeyspacesShouldHaveTheCatalogsCopies) {
  MadeUpRegions cluster;
  for (const char* name : {"dynamodb", "dynamodb-streams"}) cluster.Place(name, {{"east", 3}, {"west", 2}});
  EXPECT_EQ(cluster.States(), "healthy healthy healthy");
  cluster.Place("dynamodb.orders", {{"east", 3}, {"north", 1}});
  EXPECT_EQ(cluster.States(), "healthy healthy healthy +dynamodb-copies");
  EXPECT_EQ(
      cluster.LastStep().commands[0],
      "gyre cluster plan --copies 'dynamodb*:east=3,west=2,north=0' --home 'dynamodb*:east' --out plan.json");
}

}  // namespace
}  // namespace gyre
