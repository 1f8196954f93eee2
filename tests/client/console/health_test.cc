// The verdict is true of the actual keyspaces, ignores routine work, and hides no warning.
#include "client/console/health.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "tests/client/console/made_up_cluster.h"

namespace gyre {
namespace {

using testing::EndsWith;
using testing::HasSubstr;
using testing::StartsWith;

// The verdict, and the kinds of the findings.
std::string Gist(const MadeUpCluster& cluster) {
  const health::Health report = cluster.Judge();
  std::string gist = report.verdict;
  for (const health::Finding& finding : report.findings) {
    gist += " " + finding.kind;
    EXPECT_FALSE(finding.steps.empty()) << finding.kind << " does not say what to do";
  }
  return gist;
}

TEST(Health, SaysHowManyNodesMayFail) {
  EXPECT_EQ(MadeUpCluster(1).Judge().summary,
            "Healthy: the only node is up. There is no second copy of its data.");
  EXPECT_EQ(MadeUpCluster(2).Judge().summary,
            "Healthy: 2 of 2 nodes are up. There is no replica to spare in keyspace \"default\".");
  MadeUpCluster cluster(300);
  EXPECT_EQ(cluster.Judge().summary, "Healthy: 300 of 300 nodes are up. Tolerates one node failure.");
  cluster.topology().mutable_keyspaces(0)->set_n(5);
  EXPECT_THAT(cluster.Judge().summary, EndsWith(". Tolerates 2 node failures."));
  cluster.AddKeyspace("fast", 3).mutable_w()->set_count(1);
  EXPECT_THAT(
      cluster.Judge().summary,
      EndsWith(
          ". Tolerates one node failure, but that can lose the latest writes to keyspace \"fast\" (W = 1)."));
  cluster.AddKeyspace("cache", 1);
  cluster.AddKeyspace("all", 3).mutable_w()->set_name(v1::Replicas::ALL);
  EXPECT_THAT(cluster.Judge().summary,
              EndsWith("up. There is no replica to spare in keyspaces \"cache\" and \"all\"."));
}

TEST(Health, PromisesNoSpareNodeWhileAStopIsClaimed) {
  MadeUpCluster cluster(3);
  cluster.facts(2).set_stop_claimed_by("hook");
  EXPECT_EQ(cluster.Judge().summary, "Healthy: 3 of 3 nodes are up. A restart is reserved for 1 node.");
}

TEST(Health, AdvisesZonesIfThoseBlockTheFormation) {
  MadeUpCluster cluster(3);
  cluster.topology().set_layout_epoch(0);
  const auto advice = [&] {
    const auto [text, commands] = cluster.Judge().findings.at(0).steps.at(0);
    return std::string(text);
  };
  EXPECT_THAT(advice(), testing::StartsWith("Start the other nodes"));
  cluster.status.set_formation_needs_zones(true);
  EXPECT_THAT(advice(), testing::StartsWith("Follow that advice, and restart the nodes"));
}

TEST(Health, CommandsOfALocalClusterNameItsDirectory) {
  MadeUpCluster cluster(3);
  cluster.node(3).set_name("node-3");
  cluster.node(3).set_address("127.0.0.1:7420");
  cluster.Kill(3);
  const auto advice = [&](const std::string& data_dir) {
    cluster.reports[MadeUpCluster::Id(1)].stats.set_data_dir(data_dir);
    return cluster.Judge().findings.at(0).steps.at(0).commands.at(0);
  };
  EXPECT_EQ(advice("/src/gyre/.local/node-1/data"), "deploy/local start 3");
  EXPECT_EQ(advice("/srv/my cluster/node-1/data"), "deploy/local start 3 --dir '/srv/my cluster'");
  EXPECT_EQ(advice(""), "deploy/local start 3") << "the node has sent no statistics";
}

TEST(Health, OneNodeDownMakesASingleCopyUnreadable) {
  MadeUpCluster cluster(4);
  cluster.Kill(2);
  EXPECT_EQ(Gist(cluster), "degraded down");
  cluster.AddKeyspace("cache", 1);
  EXPECT_EQ(
      cluster.Judge().summary,
      "Unavailable: 3 of 4 nodes are up. Reads lack a quorum for 25.0% of the keys in keyspace \"cache\".");
}

TEST(Health, AFallbackHelpsOnlySloppyWritesToANodeThatIsDown) {
  const auto summary = [](int nodes, bool strict, bool down) {
    MadeUpCluster cluster(nodes);
    v1::Keyspace& all = cluster.AddKeyspace("all", 3);
    all.mutable_w()->set_name(v1::Replicas::ALL);
    all.set_strict(strict);
    down ? cluster.Kill(2) : cluster.facts(2).set_refuses_writes("full");
    return cluster.Judge().summary;
  };
  EXPECT_THAT(summary(4, /*strict=*/false, /*down=*/true), StartsWith("Degraded"));
  EXPECT_THAT(summary(3, /*strict=*/false, /*down=*/true), HasSubstr("up. Writes lack a quorum for 100.0%"));
  EXPECT_THAT(summary(4, /*strict=*/true, /*down=*/true), HasSubstr("up. Writes lack a quorum for 75.0%"));
  EXPECT_THAT(summary(4, /*strict=*/false, /*down=*/false), HasSubstr("up. Writes lack a quorum for 75.0%"));
}

TEST(Health, AFallbackOnTheMachineOfAnotherReplicaDoesNotHelp) {
  const auto summary = [](const std::string& machines) {
    MadeUpCluster cluster(4);
    cluster.AddKeyspace("all", 3).mutable_w()->set_name(v1::Replicas::ALL);
    for (int i = 0; i < 4; ++i) cluster.node(i + 1).set_machine(machines.substr(i, 1));
    cluster.Kill(2);
    return cluster.Judge().summary;
  };
  for (const char* const machines : {"abcd", "aaaa", "abcb"})
    EXPECT_THAT(summary(machines), StartsWith("Degraded"));
  EXPECT_THAT(summary("abca"), HasSubstr("up. Writes lack a quorum for 50.0%"));
}

TEST(Health, LinearizableKeysNeedAMajorityOfVoters) {
  MadeUpCluster cluster(4);
  cluster.AddKeyspace("locks", 3).set_conflict("linearizable");
  cluster.facts(2).set_abstains(true);
  EXPECT_EQ(Gist(cluster), "recovering no-vote");
  cluster.Kill(3);
  EXPECT_EQ(cluster.Judge().summary,
            "Unavailable: 3 of 4 nodes are up. Reads and writes lack a quorum for 50.0% of the keys in "
            "keyspace \"locks\".");
  cluster.facts(2).set_closed(true);
  EXPECT_EQ(Gist(cluster), "unavailable down closed");
}

TEST(Health, NodesThatAreDownCostAQuorumOnlyIfTheyShareKeys) {
  MadeUpCluster cluster(300);
  for (const int number : {10, 20}) cluster.Kill(number);
  EXPECT_EQ(Gist(cluster), "degraded down");
  EXPECT_THAT(cluster.Judge().findings[0].impact, StartsWith("Writes that one of them took as a fallback"));
  cluster.Kill(22);
  EXPECT_THAT(cluster.Judge().summary,
              HasSubstr("Unavailable: 297 of 300 nodes are up. Reads lack a quorum for 0.3%"));
}

TEST(Health, ACountAboveTheMembersIsUnavailable) {
  MadeUpCluster cluster(1);
  cluster.AddKeyspace("two", 3).mutable_w()->set_count(2);
  EXPECT_EQ(Gist(cluster), "unavailable too-few-nodes");
}

TEST(Health, ARebalanceReadsFromTheOldReplicasUntilItSwitches) {
  MadeUpCluster cluster(4);
  cluster.AddKeyspace("cache", 1);
  cluster.Rebalance();
  cluster.Kill(4);
  EXPECT_EQ(Gist(cluster), "degraded down rebalance");
  cluster.node(1).set_step("sync-ack");
  EXPECT_EQ(Gist(cluster), "unavailable down rebalance");
}

TEST(Health, ARebalanceThatDoesNotAdvanceNeedsAnOperator) {
  MadeUpCluster cluster(4);
  v1::MovesReply& moves = cluster.Rebalance();
  cluster.Lasts(1, "moving", 180'000);
  EXPECT_EQ(Gist(cluster), "degraded rebalance");
  cluster.Lasts(4, "fetching", 1000);
  EXPECT_EQ(Gist(cluster), "recovering rebalance");
  moves.set_paused(true);
  EXPECT_EQ(Gist(cluster), "degraded rebalance");
}

TEST(Health, WhatIsUnknownIsNotHealthy) {
  MadeUpCluster cluster(3);
  cluster.reports.erase(MadeUpCluster::Id(2));
  EXPECT_EQ(Gist(cluster), "checking");
  cluster.reports[MadeUpCluster::Id(2)].error = "timed out";
  EXPECT_EQ(Gist(cluster), "degraded silent");
  cluster.topology().set_layout_epoch(0);
  EXPECT_EQ(Gist(cluster), "unavailable not-formed");
}

TEST(Health, AForwardedPortIsNoProblemOfTheCluster) {
  MadeUpCluster cluster(3);
  for (const int node : {2, 3}) cluster.reports[MadeUpCluster::Id(node)] = {.error = "timed out"};
  cluster.endpoint = "localhost:17400";
  EXPECT_EQ(Gist(cluster), "healthy silent");
  cluster.endpoint = cluster.topology().nodes(0).address();
  EXPECT_EQ(Gist(cluster), "degraded silent");
}

TEST(Health, HintsCountIfTheyLastOrPredateTheReturn) {
  MadeUpCluster cluster(3);
  (*cluster.facts(1).mutable_hints_for())[MadeUpCluster::RawId(2)] = 5;
  cluster.Lasts(1, "hints_held", 30'000);
  EXPECT_EQ(Gist(cluster), "recovering hints");
  cluster.Lasts(1, "hints_held", 9000);
  EXPECT_EQ(Gist(cluster), "healthy");
  cluster.node(2).set_state_ms(5000);
  EXPECT_EQ(Gist(cluster), "recovering hints");
}

TEST(Health, OnlyASloppyKeyspaceMayMissWritesThatFallbacksHold) {
  MadeUpCluster cluster(3);
  (*cluster.facts(1).mutable_hints_for())[MadeUpCluster::RawId(2)] = 5;
  cluster.Lasts(1, "hints_held", 30'000);
  EXPECT_THAT(cluster.Judge().findings.at(0).impact, HasSubstr("that a fallback has acknowledged"));
  cluster.topology().mutable_keyspaces(0)->set_strict(true);
  EXPECT_EQ(cluster.Judge().findings.at(0).impact, "Until then, reads with R = 1 can return older values.");
}

TEST(Health, TheStableCutCountsOnlyWhenItIsStuck) {
  MadeUpCluster cluster(3);
  cluster.HoldCutBack(2, "it has not compared with all replicas");
  EXPECT_EQ(Gist(cluster), "healthy");
  cluster.status.mutable_stable_cut()->set_lag_ms(300'000);
  EXPECT_EQ(Gist(cluster), "healthy tombstones");
  cluster.status.mutable_stable_cut()->clear_lag_ms();
  EXPECT_EQ(Gist(cluster), "degraded tombstones");
  cluster.node(1).set_state_ms(5000);
  EXPECT_EQ(Gist(cluster), "healthy") << "the node has just started";
  cluster.HoldCutBack(3, "its clock is behind", v1::CutBlocker::CLOCK_BEHIND);
  EXPECT_EQ(Gist(cluster), "healthy tombstones");
}

TEST(Health, TheConsequencesOfAnOutageAreNoFurtherFaults) {
  MadeUpCluster cluster(3);
  cluster.status.mutable_stable_cut()->set_lag_ms(7'200'000);
  cluster.HoldCutBack(3, "it has not compared with all replicas");
  cluster.Lasts(1, "unequal", 7'200'000);
  cluster.Lasts(1, "undisturbed", 0);
  cluster.Kill(3);
  EXPECT_EQ(Gist(cluster), "degraded down");

  cluster.node(3).set_state(v1::Node::UP);
  const auto gist_after = [&](uint64_t ms) {
    cluster.Lasts(1, "undisturbed", ms);
    return Gist(cluster);
  };
  EXPECT_EQ(gist_after(20'000), "healthy");
  EXPECT_EQ(gist_after(300'000), "healthy tombstones");
  EXPECT_EQ(gist_after(3'600'001), "degraded tombstones unequal");
}

TEST(Health, AMemberThatWasDeclaredDeadExplainsNoStalledCut) {
  MadeUpCluster cluster(4);
  cluster.Kill(4);
  cluster.node(4).set_given_up(true);
  cluster.status.mutable_stable_cut()->set_lag_ms(300'000);
  EXPECT_THAT(Gist(cluster), testing::HasSubstr(" tombstones"));
}

TEST(Health, TheClockCheckAfterALongStopIsRoutine) {
  MadeUpCluster cluster(3);
  cluster.status.mutable_stable_cut()->set_lag_ms(600'000);
  cluster.node(1).set_state_ms(5000);
  cluster.HoldCutBack(1, "it has started after a long stop, and checks its clock");
  EXPECT_EQ(Gist(cluster), "healthy");
}

TEST(Health, AnUnusualBlockerWarnsAtOnceWhateverItsText) {
  for (const auto kind :
       {v1::CutBlocker::CLOCK_BEHIND, v1::CutBlocker::CUT_IN_FUTURE, v1::CutBlocker::JOIN_ABORTED}) {
    MadeUpCluster cluster(3);
    cluster.HoldCutBack(2, "reworded", kind);
    EXPECT_EQ(Gist(cluster), "healthy tombstones") << kind;
  }
}

TEST(Health, EachConditionOfANodeShows) {
  const std::pair<const char*, const char*> gists[] = {{"clock_off", "degraded clock"},
                                                       {"disk_low", "degraded disk-low"},
                                                       {"commit_failures", "healthy write-failed"},
                                                       {"damage", "healthy past-damage"},
                                                       {"slow", "healthy slow"},
                                                       {"writes_slowed", "healthy write-stall"},
                                                       {"hints_refused", "healthy hints-refused"},
                                                       {"certificate_refused", "healthy certificate-refused"},
                                                       {"unequal", "healthy unequal"},
                                                       {"partition_large", "healthy partition-large"},
                                                       {"partition_hot", "healthy partition-hot"}};
  for (const auto& [condition, gist] : gists) {
    MadeUpCluster cluster(3);
    cluster.Lasts(2, condition, 7'200'000);
    EXPECT_EQ(Gist(cluster), gist);
  }
}

TEST(Health, WarningsLeaveItHealthyUntilTheyAreUrgent) {
  constexpr int64_t kNowS = MadeUpCluster::kNowMs / 1000;
  MadeUpCluster cluster(3);
  cluster.status.set_last_backup_ms(1);
  cluster.facts(1).set_damage_met(1);
  cluster.facts(2).set_rows_healed(1);
  cluster.facts(3).set_version("0.8.0");
  cluster.AddNode();
  cluster.SetMetric(2, "gyre_certificate_expiry_seconds", kNowS + 864'000);
  EXPECT_EQ(Gist(cluster), "healthy past-damage healed certificate backup waiting versions");
  cluster.SetMetric(2, "gyre_certificate_expiry_seconds", kNowS + 86'400);
  EXPECT_THAT(Gist(cluster), StartsWith("degraded certificate "));
}

TEST(Health, ANodeWithAnExpiredCertificateIsNotMerelySilent) {
  MadeUpCluster cluster(3);
  cluster.reports[MadeUpCluster::Id(2)].error = "the handshake has failed";
  cluster.facts(2).set_certificate_expires_s(MadeUpCluster::kNowMs / 1000 - 1);
  ASSERT_EQ(Gist(cluster), "degraded certificate");
  EXPECT_THAT(cluster.Judge().findings[0].title, testing::HasSubstr("has expired"));
}

TEST(Health, TheAdviceOnACertificateFitsAPod) {
  constexpr int64_t kNowS = MadeUpCluster::kNowMs / 1000;
  MadeUpCluster cluster(3);
  cluster.SetMetric(2, "gyre_certificate_expiry_seconds", kNowS + 86'400);
  const auto command = [&](size_t step) -> std::string {
    return cluster.Judge().findings.at(0).steps.at(step).commands.at(0);
  };
  cluster.node(2).set_address("db2.gyre-nodes.example.com:7400");
  EXPECT_THAT(command(0), StartsWith("/usr/share/gyre/certs "));
  cluster.node(2).set_address("gyre-east-1.gyre-east-nodes.shop.svc.cluster.local:7400");
  EXPECT_EQ(command(0), "kubectl --namespace shop rollout restart statefulset/gyre-east");
  EXPECT_EQ(command(1), "kubectl --namespace shop logs --tail=50 gyre-east-1");
}

TEST(Health, OnlyTheClustersOwnErrorsDegradeIt) {
  MadeUpCluster cluster(3);
  cluster.Lasts(2, "calls_fail", 10'000);
  History::Point& rates = cluster.reports[MadeUpCluster::Id(2)].last;
  rates = {{"calls/put", 100}, {"errors/FAILED_PRECONDITION", 50}};
  EXPECT_EQ(Gist(cluster), "healthy errors");
  rates["errors/UNAVAILABLE"] = 10;
  EXPECT_EQ(Gist(cluster), "degraded errors");
}

TEST(Health, DamageIsWorseTheLessARebuildCanDo) {
  MadeUpCluster cluster(3);
  cluster.facts(2).set_damaged(true);
  EXPECT_EQ(Gist(cluster), "recovering damaged");
  cluster.facts(2).set_rebuild_obstacle("the disk has no room");
  EXPECT_EQ(Gist(cluster), "degraded damaged");
  cluster.AddKeyspace("cache", 1);
  EXPECT_EQ(Gist(cluster), "unavailable damaged");
  cluster.Advise("accept-damage", 2, "gyre cluster accept-damage");
  EXPECT_EQ(cluster.Judge().summary, "Unavailable: 3 of 3 nodes are up. Reads of damaged rows can fail.");
}

TEST(Health, AllAdviceShowsAndANodeThatRunsIsNotCalledDown) {
  MadeUpCluster cluster(3);
  cluster.node(2).set_state(v1::Node::SUSPECT);
  cluster.Advise("restore-link", 2, "gyre cluster status");
  cluster.Advise("of-a-later-release", 3, "gyre mend");
  EXPECT_EQ(Gist(cluster), "degraded restore-link of-a-later-release");
}

TEST(Health, ALeaverIsWaitedForWhileItHandsOver) {
  MadeUpCluster cluster(3);
  v1::Leaver& leaver = *cluster.status.add_leavers();
  EXPECT_EQ(Gist(cluster), "recovering leaving");
  leaver.set_handed_over(true);
  EXPECT_EQ(Gist(cluster), "healthy left");
  EXPECT_EQ(cluster.Judge().findings[0].severity, health::Severity::kNote);
  leaver.mutable_node()->mutable_facts()->set_refused_records(1);
  EXPECT_EQ(cluster.Judge().findings[0].severity, health::Severity::kWarning);
  leaver.set_handed_over(false);
  leaver.mutable_node()->set_state(v1::Node::DOWN);
  cluster.Advise("give-up", 4, "gyre cluster give-up");
  EXPECT_EQ(Gist(cluster), "healthy left-down");
}

TEST(Health, ANewcomerThatWasTurnedBackIsWaitedForWhileItHandsOver) {
  MadeUpCluster cluster(3);
  cluster.AddNode().mutable_facts()->set_dropping(true);
  EXPECT_EQ(Gist(cluster), "recovering leaving");
}

TEST(Health, TheAdviceForADeadMemberGivesUpNoOtherNode) {
  MadeUpCluster cluster(3);
  cluster.Kill(2);
  cluster.Advise("give-up", 2, "gyre cluster give-up " + MadeUpCluster::Id(4));
  EXPECT_EQ(cluster.Judge().findings[0].steps[1].commands[0], "gyre cluster give-up " + MadeUpCluster::Id(2));
}

TEST(Health, AnOddAddressStaysOutOfCommands) {
  for (const char* address : {"-v:7400", "a;b:7400", ""}) {
    MadeUpCluster cluster(3);
    cluster.Kill(2);
    cluster.node(2).set_address(address);
    EXPECT_EQ(cluster.Judge().findings[0].steps[0].commands[0], "ssh HOST sudo systemctl restart gyred");
  }
}

}  // namespace
}  // namespace gyre
