// The cause and the commands that the status gives for a full disk.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "tests/client/console/made_up_cluster.h"

namespace gyre {
namespace {

// Node 2 has filled its disk up to the reserve.
struct DiskCauses : testing::Test {
  DiskCauses() {
    cluster.facts(2).set_refuses_writes("its own report");
    cluster.SetMetric(2, "gyre_disk_is_low", 1);
    SetMiB("gyre_disk_size_bytes", 1000);
    SetMiB("gyre_disk_occupied_bytes", 810);
    SetMiB("gyre_disk_free_bytes", 190);
    SetMiB("gyre_disk_reserve_bytes", 192);
    SetMiB("gyre_disk_delete_reserve_bytes", 70);
  }
  void SetMiB(const std::string& metric, double mib) { cluster.SetMetric(2, metric, mib * (1 << 20)); }
  // The last step always shows the disk.
  void Expect(const std::string& cause, std::vector<std::string> commands) const {
    const health::Health report = cluster.Judge();
    const auto finding = std::ranges::find(report.findings, "refuses-writes", &health::Finding::kind);
    ASSERT_NE(finding, report.findings.end());
    EXPECT_THAT(finding->cause, testing::EndsWith(cause));
    commands.emplace_back("ssh db-2 df -h");
    ASSERT_EQ(finding->steps.size(), commands.size());
    for (size_t i = 0; i < commands.size(); ++i) EXPECT_EQ(finding->steps[i].commands.at(0), commands[i]);
  }

  MadeUpCluster cluster{3};
};

TEST_F(DiskCauses, LiveData) {
  Expect("The store holds live data.",
         {"gyre -k KEYSPACE delete --prefix PREFIX", "gyre keyspace drop KEYSPACE"});
  SetMiB("gyre_disk_free_bytes", 60);
  Expect("The store holds live data.", {"gyre keyspace drop KEYSPACE"});
}

TEST_F(DiskCauses, GarbageAndABackupThatKeepsIt) {
  SetMiB("gyre_store_garbage_bytes", 300);
  Expect("300 MiB are garbage from deletes and overwrites. The rest is live data.",
         {"gyre node compact --node " + MadeUpCluster::Id(2)});
  cluster.SetMetric(2, "gyre_store_snapshots", 1);
  Expect("backup keeps deleted and overwritten values on disk. The rest is live data.",
         {"sudo systemctl stop gyre-backup"});
}

TEST_F(DiskCauses, ANodeWhoseAbsenceKeepsTombstones) {
  cluster.Kill(3);
  cluster.facts(2).set_collectible(1200);
  cluster.status.mutable_stable_cut()->set_lag_ms(3'600'000);
  Expect("are kept while " + MadeUpCluster::Id(3) + " is down. The rest is live data.",
         {"ssh db-3 sudo systemctl restart gyred"});
}

TEST_F(DiskCauses, ItsOwnDiskKeepsTombstones) {
  cluster.facts(2).set_collectible(1200);
  cluster.status.mutable_stable_cut()->set_lag_ms(3'600'000);
  cluster.HoldCutBack(2, "reworded", v1::CutBlocker::DISK_REFUSES);
  Expect(MadeUpCluster::Id(2) + " can store the missed writes. The store holds live data.", {});
}

TEST_F(DiskCauses, AnotherFullDiskKeepsTombstones) {
  cluster.facts(2).set_collectible(1200);
  cluster.status.mutable_stable_cut()->set_lag_ms(3'600'000);
  cluster.HoldCutBack(3, "reworded", v1::CutBlocker::DISK_REFUSES);
  Expect(MadeUpCluster::Id(3) + " can store the missed writes. The rest is live data.", {"ssh db-3 df -h"});
  const health::Health report = cluster.Judge();
  const auto tombstones = std::ranges::find(report.findings, "tombstones", &health::Finding::kind);
  ASSERT_NE(tombstones, report.findings.end());
  EXPECT_EQ(tombstones->steps.at(0).commands.at(0), "ssh db-3 df -h");
}

TEST_F(DiskCauses, RowsThatHaveMovedAwayAreNoReasonToDeleteKeys) {
  cluster.facts(2).set_dropping(true);
  Expect("It still holds rows that have moved to other nodes. The rest is live data.",
         {"gyre cluster moves"});
  cluster.Kill(3);
  Expect("The store holds live data.",
         {"gyre -k KEYSPACE delete --prefix PREFIX", "gyre keyspace drop KEYSPACE"});
}

TEST_F(DiskCauses, ARebalanceThatAddsDataCanBeAborted) {
  cluster.Rebalance();
  cluster.reports[MadeUpCluster::Id(2)].moves = cluster.reports[MadeUpCluster::Id(3)].moves;
  std::vector<std::string> advised;
  for (const health::Finding& finding : cluster.Judge().findings)
    advised.push_back(finding.kind + ": " + finding.steps.at(0).commands.at(0));
  EXPECT_THAT(advised, testing::UnorderedElementsAre("refuses-writes: gyre cluster moves abort",
                                                     "rebalance: gyre cluster moves abort"));
}

TEST_F(DiskCauses, AQuotaOrALackOfInodesLeadsToTheLog) {
  cluster.SetMetric(2, "gyre_disk_is_low", 0);
  const health::Finding finding = cluster.Judge().findings.at(0);
  EXPECT_THAT(finding.cause, testing::HasSubstr("its own report"));
  ASSERT_EQ(finding.steps.size(), 1u);
  EXPECT_THAT(finding.steps[0].commands, testing::ElementsAre(testing::HasSubstr("journalctl")));
}

TEST_F(DiskCauses, OtherFiles) {
  SetMiB("gyre_disk_occupied_bytes", 10);
  Expect("Files outside the data directory take 800 MiB.", {});
}

TEST_F(DiskCauses, ANodeOfTheLastReleaseIsOnlyQuoted) {
  cluster.reports[MadeUpCluster::Id(2)].stats.mutable_counters()->erase("gyre_disk_reserve_bytes");
  Expect("reports: its own report.", {});
}

}  // namespace
}  // namespace gyre
