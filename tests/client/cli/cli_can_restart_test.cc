// cluster can-restart against a node in this process: who may go, and why not.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "tests/client/cli/command_test.h"
#include "tests/client/sdk/fake_admin.h"

namespace gyre::cli {
namespace {

using testing::HasSubstr;

class CanRestartTest : public CommandTest {
 protected:
  CanRestartTest() {
    endpoint = node.address();
    topology.set_cluster_id(1);
    topology.set_layout_epoch(1);
    topology.set_active_layouts(1);
    for (int i = 1; i <= 3; ++i) {
      v1::Node& member = *topology.add_nodes();
      member.set_id("000000000000000" + std::to_string(i));
      member.set_address("127.0.0.1:" + std::to_string(7400 + i));
      member.set_weight(1);
      member.set_member(true);
      for (uint64_t token = 0; token < 8; ++token) member.add_tokens(token * 1000 + static_cast<uint64_t>(i));
    }
    AddKeyspace("default", 3);
  }

  v1::Keyspace& AddKeyspace(const std::string& name, uint32_t n) {
    v1::Keyspace& keyspace = *topology.add_keyspaces();
    keyspace.set_name(name);
    keyspace.set_n(n);
    keyspace.mutable_r()->set_name(v1::Replicas::QUORUM);
    keyspace.mutable_w()->set_name(v1::Replicas::QUORUM);
    return keyspace;
  }

  int CanRestart(const std::string& id, bool json = false) {
    node.status.clear_shares();
    for (int i = 0; i < topology.nodes_size(); ++i) node.status.add_shares();
    *node.status.mutable_topology() = topology;
    return json ? Gyre({"cluster", "can-restart", id, "-o", "json"}) : Gyre({"cluster", "can-restart", id});
  }

  FakeAdmin node;
  v1::Topology topology;
};

TEST_F(CanRestartTest, OneOfThreeThatAreWell) {
  EXPECT_EQ(CanRestart("0000000000000002"), kDone) << err;
  EXPECT_EQ(out, "node 0000000000000002 can be restarted: every key keeps its quorum\n");
  EXPECT_EQ(CanRestart("127.0.0.1:7402", /*json=*/true), kDone) << err;
  EXPECT_EQ(out, "{\"node\":\"0000000000000002\",\"can_restart\":true,\"why_not\":[]}\n");
}

// The nodes ask for a quorum of the three replicas that there are, and not of five.
TEST_F(CanRestartTest, AQuorumIsOfTheMembersIfTheyAreFewerThanN) {
  topology.mutable_keyspaces(0)->set_n(5);
  EXPECT_EQ(CanRestart("0000000000000002"), kDone) << err;
}

TEST_F(CanRestartTest, NotWhileTheOtherTwoHaveNoLink) {
  topology.mutable_nodes(0)->mutable_facts()->add_cut_from(3);
  EXPECT_EQ(CanRestart("0000000000000002"), kOtherFailure);
  EXPECT_THAT(err, HasSubstr("node 0000000000000001 has no link with node 0000000000000003"));
  EXPECT_EQ(CanRestart("0000000000000003"), kDone) << err;
}

TEST_F(CanRestartTest, WithTwoReplicasItDoesNotWaitAndNamesTheChoice) {
  AddKeyspace("cache", 2);
  EXPECT_EQ(CanRestart("0000000000000002"), kOtherFailure);
  EXPECT_EQ(Gyre({"cluster", "can-restart", "0000000000000002", "--wait"}), kOtherFailure);
  EXPECT_THAT(err, HasSubstr("--except KEYSPACE"));
  EXPECT_EQ(Gyre({"cluster", "can-restart", "--except", "cache", "0000000000000002"}), kDone) << err;
  EXPECT_EQ(Gyre({"cluster", "can-restart", "--except", "cash", "0000000000000002"}), kUsage);
}

TEST_F(CanRestartTest, NotWhileAnotherIsAway) {
  topology.mutable_nodes(0)->set_state(v1::Node::DOWN);
  EXPECT_EQ(CanRestart("0000000000000002"), kOtherFailure);
  EXPECT_THAT(err,
              HasSubstr("keyspace \"default\" needs 2 of its 3 replicas, and some keys would have 1; node "
                        "0000000000000001 is down"));
  // The one that is away already takes nothing with it.
  EXPECT_EQ(CanRestart("0000000000000001"), kDone) << err;
}

TEST_F(CanRestartTest, NotWhileAnotherFillsRefusesWritesOrIsOwedHints) {
  topology.mutable_nodes(0)->mutable_facts()->set_filling(true);
  EXPECT_EQ(CanRestart("0000000000000002"), kOtherFailure);
  EXPECT_THAT(err, HasSubstr("fills its store and answers no reads"));
  topology.mutable_nodes(0)->mutable_facts()->set_filling(false);
  topology.mutable_nodes(0)->mutable_facts()->set_refuses_writes("the disk is full");
  EXPECT_EQ(CanRestart("0000000000000002"), kOtherFailure);
  EXPECT_THAT(err, HasSubstr("node 0000000000000001 refuses writes"));
  topology.mutable_nodes(0)->mutable_facts()->clear_refuses_writes();
  (*topology.mutable_nodes(2)->mutable_facts()->mutable_hints_for())[1] = 7;
  EXPECT_EQ(CanRestart("0000000000000002"), kOtherFailure);
  EXPECT_THAT(err, HasSubstr("node 0000000000000001 lacks 7 hints that others hold for it"));
}

TEST_F(CanRestartTest, NotWhileAnotherIsDamaged) {
  topology.mutable_nodes(0)->mutable_facts()->set_damaged(true);
  EXPECT_EQ(CanRestart("0000000000000002"), kOtherFailure);
  EXPECT_THAT(err, HasSubstr("node 0000000000000001 has a damaged store"));
  EXPECT_EQ(CanRestart("0000000000000001"), kDone) << err;
}

TEST_F(CanRestartTest, EveryKeyspaceCounts) {
  AddKeyspace("alone", 1);
  AddKeyspace("all", 3).mutable_w()->set_name(v1::Replicas::ALL);
  EXPECT_EQ(CanRestart("0000000000000003", /*json=*/true), kOtherFailure);
  const Json answer = Json::parse(out);
  EXPECT_EQ(answer["can_restart"], false);
  ASSERT_EQ(answer["why_not"].size(), 2u);
  EXPECT_THAT(answer["why_not"][0].get<std::string>(), HasSubstr("\"alone\" needs 1 of its 1 replicas"));
  EXPECT_THAT(answer["why_not"][1].get<std::string>(), HasSubstr("\"all\" needs 3 of its 3 replicas"));
  EXPECT_THAT(answer["choice"].get<std::string>(), HasSubstr("--except KEYSPACE"));
}

TEST_F(CanRestartTest, ANodeThatWasGivenUpIsNoReplicaAndIsNotWaitedFor) {
  topology.mutable_nodes(0)->set_state(v1::Node::DOWN);
  topology.mutable_nodes(0)->set_given_up(true);
  *node.status.mutable_topology() = topology;
  EXPECT_EQ(Gyre({"cluster", "can-restart", "0000000000000002", "--wait"}), kOtherFailure);
  EXPECT_THAT(err, HasSubstr("some keys would have 1; node 0000000000000001 was given up"));
  EXPECT_THAT(err, HasSubstr("waiting does not help"));
}

TEST_F(CanRestartTest, BesideANodeThatWasGivenUpAnotherIsStillWaitedFor) {
  topology.mutable_keyspaces(0)->mutable_r()->set_count(1);
  topology.mutable_keyspaces(0)->mutable_w()->set_count(1);
  topology.mutable_nodes(0)->set_given_up(true);
  topology.mutable_nodes(2)->set_state(v1::Node::DOWN);
  *node.status.mutable_topology() = topology;
  int looks = 0;
  node.status_changes = [&](v1::ClusterStatusReply& next) {
    if (++looks == 2) next.mutable_topology()->mutable_nodes(2)->set_state(v1::Node::UP);
  };
  EXPECT_EQ(Gyre({"cluster", "can-restart", "0000000000000002", "--wait"}), kDone) << err;
  EXPECT_EQ(looks, 2);
}

TEST_F(CanRestartTest, SeveralNodesOrAZone) {
  *topology.add_nodes() = topology.nodes(0);
  topology.mutable_nodes(3)->set_id("0000000000000004");
  topology.mutable_nodes(3)->clear_tokens();
  topology.mutable_nodes(3)->add_tokens(4);
  for (int i = 0; i < 4; ++i) topology.mutable_nodes(i)->set_zone(std::to_string(i % 3));
  ASSERT_EQ(CanRestart("0000000000000001"), kDone) << err;
  EXPECT_EQ(Gyre({"cluster", "can-restart", "--zone", "0", "-o", "json"}), kDone) << err;
  EXPECT_EQ(Json::parse(out)["nodes"], Json::array({"0000000000000001", "0000000000000004"}));
  EXPECT_EQ(Gyre({"cluster", "can-restart", "0000000000000001", "0000000000000002", "--wait"}),
            kOtherFailure);
  EXPECT_THAT(err, HasSubstr("restart fewer at once"));
  EXPECT_EQ(Gyre({"cluster", "can-restart", "--zone", "7"}), kUsage);
  EXPECT_EQ(Gyre({"cluster", "can-restart"}), kUsage);
}

// Node 4 replaces node 3.
TEST_F(CanRestartTest, InARebalanceBothLayoutsKeepTheirQuorums) {
  topology.set_active_layouts(2);
  *node.status.mutable_other_ring() = topology.nodes();
  *topology.add_nodes() = topology.nodes(2);
  topology.mutable_nodes(3)->set_id("0000000000000004");
  topology.mutable_nodes(2)->clear_tokens();
  EXPECT_EQ(CanRestart("0000000000000001"), kDone) << err;
  for (const int away : {2, 3}) {
    topology.mutable_nodes(away)->set_state(v1::Node::DOWN);
    EXPECT_EQ(CanRestart("0000000000000001"), kOtherFailure);
    EXPECT_THAT(err, HasSubstr(away == 2 ? "of its 3 old replicas" : "of its 3 new replicas"));
    topology.mutable_nodes(away)->set_state(v1::Node::UP);
  }
  (*node.status.mutable_other_n())["default"] = 2;
  EXPECT_EQ(CanRestart("0000000000000001"), kOtherFailure);
  EXPECT_THAT(err, HasSubstr("of its 2 old replicas"));
}

TEST_F(CanRestartTest, NotWhileDataMovesFromAnUnknownLayout) {
  topology.set_active_layouts(2);
  EXPECT_EQ(CanRestart("0000000000000002"), kOtherFailure);
  EXPECT_THAT(err, HasSubstr("data moves"));
}

TEST_F(CanRestartTest, ANameMustMeanOneMember) {
  EXPECT_EQ(CanRestart("00"), kUsage);
  EXPECT_THAT(err, HasSubstr("several members"));
  EXPECT_EQ(CanRestart("127.0.0.1:1"), kUsage);
  EXPECT_THAT(err, HasSubstr("there is no node at 127.0.0.1:1"));
}

}  // namespace
}  // namespace gyre::cli
