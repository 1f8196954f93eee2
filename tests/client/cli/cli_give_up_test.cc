// cluster give-up and take-over against nodes in this process, and what other commands make of given-up
// nodes.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "tests/client/cli/command_test.h"
#include "tests/client/sdk/fake_admin.h"

namespace gyre::cli {
namespace {

using testing::ElementsAre;
using testing::HasSubstr;
using testing::Not;

constexpr char kLiving[] = "a00000000000000a";
constexpr char kDead[] = "b00000000000000b";
constexpr char kDeadAddress[] = "127.0.0.1:2";  // nobody listens there

class GiveUpTest : public CommandTest {
 protected:
  GiveUpTest() {
    endpoint = node.address();
    topology().set_layout_epoch(8);
    topology().set_active_layouts(1);
    topology().set_answered_by(kLiving);
    AddMember(kLiving, node.address()).mutable_facts()->set_version("0.9.0");
    AddMember(kDead, kDeadAddress).set_state(v1::Node::DOWN);
    node.given_up.add_given_up(kDead);
    node.given_up.add_loss("writes with W=1");
    node.given_up.add_warnings("it must stay off");
    node.given_up.set_layout_epoch(8);
    node.given_up.set_cluster_id(0xc1);
    v1::Advice& advice = *node.status.add_advice();
    advice.set_kind("replace");
    advice.add_nodes(kDead);
    advice.set_problem("It still has its tokens.");
    advice.set_command("gyre cluster plan --replace b=NEW");
    node.moves.emplace_back().set_node(kLiving);
  }

  v1::Topology& topology() { return *node.status.mutable_topology(); }
  v1::Node& AddMember(const std::string& id, const std::string& address) {
    v1::Node& member = *topology().add_nodes();
    member.set_id(id);
    member.set_address(address);
    member.set_member(true);
    return member;
  }

  FakeAdmin node;
};

TEST_F(GiveUpTest, SaysWhatMayBeLostThenDoesItThenSaysWhatIsNext) {
  ASSERT_EQ(Gyre({"cluster", "give-up", kDeadAddress, "c", "--yes"}), kDone) << err;
  EXPECT_EQ(out,
            "to be given up for good\n  b00000000000000b at 127.0.0.1:2\n"
            "may be lost\n  writes with W=1\n"
            "layout 8 has given up b00000000000000b\n"
            "what to do:\n  1. It still has its tokens.\n       gyre cluster plan --replace b=NEW\n"
            "gyre cluster status says what is left to do, until the cluster is converged\n");
  EXPECT_EQ(err, "gyre: warning: it must stay off\n");
  ASSERT_EQ(node.give_ups.size(), 2u);
  EXPECT_FALSE(node.give_ups[0].apply());
  EXPECT_TRUE(node.give_ups[1].apply());
  EXPECT_THAT(node.give_ups[1].nodes(), ElementsAre(kDead, "c"));
  EXPECT_GT(node.time_to_decide, std::chrono::seconds(10)) << "although the timeout is 5 s";
}

TEST_F(GiveUpTest, AProgramThatDoesNotSayYesGetsThePreviewAndChangesNothing) {
  EXPECT_EQ(Gyre({"-o", "json", "cluster", "give-up", "b"}), kUsage);
  EXPECT_EQ(Json::parse(out), Json::parse(R"({"applied": false, "given_up": ["b00000000000000b"], "kept": [],
      "loss": ["writes with W=1"], "warnings": ["it must stay off"]})"));
  EXPECT_THAT(err, HasSubstr("repeat the command with --yes"));
  ASSERT_EQ(node.give_ups.size(), 1u);
  EXPECT_FALSE(node.give_ups[0].apply());
}

TEST_F(GiveUpTest, AProgramGetsOneDocument) {
  ASSERT_EQ(Gyre({"-o", "json", "cluster", "give-up", "b", "--yes"}), kDone) << err;
  EXPECT_EQ(Json::parse(out), Json::parse(R"({"applied": true, "given_up": ["b00000000000000b"], "kept": [],
      "loss": ["writes with W=1"], "warnings": ["it must stay off"], "layout": 8, "cluster": "00000000000000c1",
      "advice": [{"kind": "replace", "nodes": ["b00000000000000b"], "problem": "It still has its tokens.",
                  "command": "gyre cluster plan --replace b=NEW"}]})"));
}

TEST_F(GiveUpTest, ANodeThatHasLeftIsFoundByItsAddress) {
  v1::Node& leaver = *node.status.add_leavers()->mutable_node();
  leaver.set_id("c00000000000000c");
  leaver.set_address("127.0.0.1:1");
  ASSERT_EQ(Gyre({"cluster", "give-up", "127.0.0.1:1", "--yes"}), kDone) << err;
  EXPECT_THAT(node.give_ups.back().nodes(), ElementsAre("c00000000000000c"));
}

TEST_F(GiveUpTest, ExitCodesSayWhetherItMayHaveHappened) {
  node.decision = grpc::Status(grpc::StatusCode::UNKNOWN, "no majority has answered yet");
  EXPECT_EQ(Gyre({"cluster", "give-up", "b", "--yes"}), kOutcomeUnknown);
  EXPECT_EQ(Gyre({"cluster", "give-up", "--yes"}), kUsage);
  EXPECT_EQ(Gyre({"cluster", "give-up", "", "--yes"}), kUsage);
  EXPECT_EQ(Gyre({"cluster", "take-over", "--yes"}), kUsage);
  EXPECT_EQ(Gyre({"cluster", "give-up", "\xff", "--yes"}), kUsage);
  EXPECT_THAT(err, HasSubstr("is not UTF-8"));
  EXPECT_EQ(node.give_ups.size(), 2u);
}

TEST_F(GiveUpTest, ATakeOverGoesToAKeptNode) {
  FakeAdmin kept;
  kept.given_up = node.given_up;
  kept.status = node.status;
  AddMember("c00000000000000c", kept.address());
  ASSERT_EQ(Gyre({"cluster", "take-over", "--keep", "c", "d", "--yes"}), kDone) << err;
  EXPECT_THAT(out, HasSubstr("layout 8 has taken over, as cluster 00000000000000c1\n"));
  EXPECT_TRUE(node.take_overs.empty());
  ASSERT_EQ(kept.take_overs.size(), 2u);
  EXPECT_THAT(kept.take_overs[1].keep(), ElementsAre("c", "d"));

  ASSERT_EQ(Gyre({"cluster", "take-over", "--keep", "c", "--keep", "a", "--yes"}), kDone) << err;
  EXPECT_EQ(node.take_overs.size(), 2u) << "the endpoint is kept itself";
}

TEST_F(GiveUpTest, TheStatusSaysWhatIsStuckAndTheWayOut) {
  topology().mutable_nodes(0)->mutable_facts()->set_layout_vote_lost(true);
  topology().mutable_nodes(1)->set_given_up(true);
  topology().add_former_cluster_ids(0xc0);
  node.status.set_layout_blocked("too few votes");
  node.status.set_rebalance_waits_for("waits for node b");
  ASSERT_EQ(Gyre({"cluster", "status"}), kDone) << err;
  EXPECT_THAT(out, HasSubstr(" VERSION  SCRUBBED\n"));
  EXPECT_THAT(out, HasSubstr(" up, layout vote lost "));
  EXPECT_THAT(out, HasSubstr(" 0.9.0    -\n"));
  EXPECT_THAT(out, HasSubstr(" given up "));
  EXPECT_THAT(out, HasSubstr("members and keyspaces cannot be changed: too few votes\n"
                             "rebalance: waits for node b\nDegraded: 1 of 2 nodes is up.\n"));
  EXPECT_THAT(out, HasSubstr("\n  It still has its tokens.\n      gyre cluster plan --replace b=NEW\n"));
  ASSERT_EQ(Gyre({"-o", "json", "cluster", "status"}), kDone) << err;
  const Json status = Json::parse(out);
  EXPECT_EQ(status["nodes"][0]["layout_vote_lost"], true);
  EXPECT_EQ(status["nodes"][0]["given_up"], false);
  EXPECT_EQ(status["nodes"][1]["given_up"], true);
  EXPECT_EQ(status["former_clusters"], Json::array({"00000000000000c0"}));
  EXPECT_EQ(status["layout_blocked"], "too few votes");
  EXPECT_EQ(status["rebalance_waits_for"], "waits for node b");
  EXPECT_EQ(status["advice"][0]["kind"], "replace");
  ASSERT_EQ(Gyre({"cluster", "moves"}), kDone) << err;
  EXPECT_THAT(out, HasSubstr("\nrebalance: waits for node b\n"));
}

TEST_F(GiveUpTest, NoCommandAsksOrWaitsForAGivenUpNode) {
  topology().mutable_nodes(1)->set_given_up(true);
  node.hints.set_counted(true);
  v1::HintsFor& never_delivered = *node.hints.add_hints();
  never_delivered.set_node(kDead);
  never_delivered.set_hints(3);
  const std::vector<std::vector<std::string>> commands = {{"cluster", "digests"},
                                                          {"cluster", "repair", "--wait"},
                                                          {"cluster", "hints", "--wait"},
                                                          {"cluster", "moves", "pause"}};
  for (const auto& command : commands) EXPECT_EQ(Gyre(command), kDone) << command[1] << ": " << err;
  EXPECT_THAT(out, Not(HasSubstr("cannot be asked")));
  ASSERT_EQ(Gyre({"cluster", "hints"}), kDone) << err;
  EXPECT_THAT(out, HasSubstr(kDead)) << "who only looks still sees those hints";
}

TEST_F(GiveUpTest, APlanShowsItsObstaclesAndItsFileCanBeRead) {
  const std::string file = testing::TempDir() + "obstacles-plan.json";
  node.plan.mutable_changes()->add_add("c");
  node.plan.add_obstacles("node b is away");
  ASSERT_EQ(Gyre({"cluster", "plan", "--add", "c", "--out", file}), kDone) << err;
  EXPECT_THAT(out, testing::EndsWith(
                       "obstacles (the rebalance would stand still)\n  node b is away\nnothing is changed; "
                       "gyre cluster apply refuses this plan while it has obstacles\n"));
  EXPECT_EQ(Gyre({"cluster", "apply", file}), kDone) << "the node judges, as b may be back: " << err;
}

TEST_F(GiveUpTest, ApplySaysOnceWhatItWaitsFor) {
  const std::string file = testing::TempDir() + "waiting-plan.json";
  node.plan.mutable_changes()->add_add("c");
  node.status.set_rebalance_waits_for("waits for node b");
  node.moves.resize(3);
  node.moves.back().set_finished(true);
  ASSERT_EQ(Gyre({"cluster", "plan", "--add", "c", "--out", file}), kDone) << err;
  ASSERT_EQ(Gyre({"cluster", "apply", file, "--wait"}), kDone) << err;
  EXPECT_EQ(err, "gyre: rebalance: waits for node b; see gyre cluster status for the next step\n");
}

TEST_F(GiveUpTest, ApplySaysThatItWaitsForALossToBeAccepted) {
  const std::string file = testing::TempDir() + "closed-plan.json";
  node.plan.mutable_changes()->add_add("c");
  node.status.set_rebalance_waits_for("waits for node c");
  node.status.add_advice()->set_kind("accept-loss");
  node.moves.resize(3);
  node.moves.back().set_finished(true);
  ASSERT_EQ(Gyre({"cluster", "plan", "--add", "c", "--out", file}), kDone) << err;
  ASSERT_EQ(Gyre({"cluster", "apply", file, "--wait"}), kDone) << err;
  EXPECT_THAT(err, HasSubstr("until you run gyre cluster accept-loss"));
}

}  // namespace
}  // namespace gyre::cli
