// cluster set-members and claim-stop against a node in this process: what they refuse to do.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "tests/client/cli/command_test.h"
#include "tests/client/sdk/fake_admin.h"

namespace gyre::cli {
namespace {

using testing::ElementsAre;
using testing::HasSubstr;

// The members are a, b, c and d, with the ids 1 to 4.
class AutomationTest : public CommandTest {
 protected:
  AutomationTest() {
    endpoint = node.address();
    topology.set_cluster_id(1);
    topology.set_layout_epoch(1);
    topology.set_active_layouts(1);
    for (const char* name : {"a", "b", "c", "d"}) Add(name, /*member=*/true);
    topology.add_keyspaces()->set_name("default");
    topology.mutable_keyspaces(0)->set_n(3);
    node.moves.emplace_back().set_finished(true);
    node.moves[0].set_layout_epoch(1);
    node.plan.set_base_epoch(1);
    node.plan.mutable_changes()->add_remove(Id(4));
  }

  static std::string Id(int number) { return "000000000000000" + std::to_string(number); }
  v1::Node& Add(const std::string& name, bool member = false) {
    v1::Node& added = *topology.add_nodes();
    added.set_id(Id(topology.nodes_size()));
    added.set_name(name);
    added.set_address(node.address());
    added.set_weight(1);
    added.set_member(member);
    if (member) added.add_tokens(static_cast<uint64_t>(topology.nodes_size()));
    return added;
  }
  void Down(int number) { topology.mutable_nodes(number - 1)->set_state(v1::Node::DOWN); }
  int Set(std::vector<std::string> words) {
    words.insert(words.begin(), {"cluster", "set-members", "--wait-for", "1s"});
    return Gyre(words);
  }
  void ExpectRefused(const std::vector<std::string>& words, const std::string& why,
                     int code = kOtherFailure) {
    EXPECT_EQ(Set(words), code);
    EXPECT_THAT(err, HasSubstr(why));
    EXPECT_EQ(node.applied.base_epoch(), 0u);
    for (const v1::GiveUpRequest& request : node.give_ups) EXPECT_FALSE(request.apply());
  }

  FakeAdmin node;
  v1::Topology& topology = *node.status.mutable_topology();
};

TEST_F(AutomationTest, OnePlanAddsAndRemoves) {
  Add("e");
  Add("unlisted");
  EXPECT_EQ(Set({"a", "b", Id(3), "e", "--dry-run"}), kDone) << err;
  EXPECT_THAT(node.planned.changes().add(), ElementsAre(Id(5)));
  EXPECT_THAT(node.planned.changes().remove(), ElementsAre(Id(4)));
  EXPECT_EQ(node.applied.base_epoch(), 0u);
}

TEST_F(AutomationTest, AMistakenListRemovesNobody) {
  ExpectRefused({"a", "b", "c", "dd"}, "no running node has the name, address or id \"dd\"");
  ExpectRefused({"a", "b", "c", Id(3)}, "is listed twice", kUsage);
  ExpectRefused({"00000000"}, "matches several nodes", kUsage);
  ExpectRefused({"a"}, "--allow-fewer-copies", kUsage);
  EXPECT_EQ(Set({"a", "--allow-fewer-copies", "--dry-run"}), kDone) << err;
}

TEST_F(AutomationTest, AListInOneArgumentIsNotAwaited) {
  for (const char* list : {"a,b,c", "a b c", "a\nb\nc"}) ExpectRefused({list}, "a separate argument", kUsage);
}

TEST_F(AutomationTest, TheAdviceFitsAClusterWithRegions) {
  for (v1::Node& member : *topology.mutable_nodes()) member.set_region("east");
  v1::RegionCopies& copies = *topology.mutable_keyspaces(0)->add_copies();
  copies.set_region("east");
  copies.set_n(3);
  ExpectRefused({"a", "b", "c", "--only-region=esat", "--dry-run"}, "is in the region east, not in esat");
  ExpectRefused({"a", "b"}, "first lower them with gyre cluster plan --copies", kUsage);
}

TEST_F(AutomationTest, ZonesAreAdvisedWithACommandThatTakesThem) {
  Add("e");
  node.outcome = {grpc::StatusCode::FAILED_PRECONDITION, "plan again with --zone e=x"};
  node.plan_reason = v1::REASON_NEEDS_ZONES;
  EXPECT_EQ(Gyre({"cluster", "set-members", "a", "b", "c", "e", "--dry-run"}), kOtherFailure);
  EXPECT_THAT(err, HasSubstr("--zone e=x. Append those options to this command, and apply its plan: gyre "
                             "cluster plan --out plan.json --add " +
                             Id(5) + " --remove " + Id(4)));
}

TEST_F(AutomationTest, NoLossIsAccepted) {
  node.plan.add_loss("half of the keys");
  ExpectRefused({"a", "b", "c"}, "half of the keys");
  node.plan.clear_loss();
  Down(4);
  ExpectRefused({"a", "b", "c"}, "gyre cluster give-up " + Id(4));
  topology.mutable_nodes(3)->set_given_up(true);
  EXPECT_EQ(Set({"a", "b", "c", "--dry-run"}), kDone) << err;
}

TEST_F(AutomationTest, AnEmptyNodeIsReplacedOnlyIfAskedAndSafe) {
  const std::vector<std::string> asked = {"a", "b", "c", "d", "--replace-empty"};
  Add("d");
  ExpectRefused(asked, "matches several nodes");
  Down(4);
  ExpectRefused({"a", "b", "c", "d"}, "repeat this with --replace-empty");
  node.given_up.add_loss("a third of the keys");
  ExpectRefused(asked, "a third of the keys");
  node.given_up.clear_loss();
  topology.mutable_nodes(0)->mutable_facts()->set_damaged(true);
  ExpectRefused(asked, "is down or damaged");
}

TEST_F(AutomationTest, TheLeaverOfAnEarlierRunIsAwaited) {
  v1::Leaver& leaver = *node.status.add_leavers();
  leaver.mutable_node()->set_id(Id(9));
  leaver.mutable_node()->set_name("e");
  leaver.mutable_node()->set_state(v1::Node::DOWN);
  ExpectRefused({"a", "b", "c", "d"}, "has left and is down");
  leaver.set_handed_over(true);
  EXPECT_EQ(Set({"a", "b", "c", "d"}), kDone) << err;
  ExpectRefused({"a", "b", "c", "d", "e", "--dry-run"}, "can only join as a new node");
}

TEST_F(AutomationTest, ACutLinkEndsTheWaitForARebalance) {
  topology.set_active_layouts(2);
  topology.mutable_nodes(0)->mutable_facts()->add_cut_from(2);
  ExpectRefused({"a", "b", "c", "d"}, "do not shut down any node");
}

TEST_F(AutomationTest, AFullDiskEndsTheWaitForALeaver) {
  node.status.add_leavers()->mutable_node()->set_id(Id(9));
  topology.mutable_nodes(0)->mutable_facts()->set_refuses_writes("its disk is full");
  ExpectRefused({"a", "b", "c", "d"}, "do not shut down any node");
}

TEST_F(AutomationTest, AnAbortedRebalanceIsNotBegunAgain) {
  EXPECT_EQ(Set({"a", "b", "c"}), kOtherFailure);
  EXPECT_THAT(err, HasSubstr("the rebalance was aborted"));
  EXPECT_EQ(node.applied.base_epoch(), 1u);
  EXPECT_FALSE(node.applied.force());
}

TEST_F(AutomationTest, OtherRegionsStayEvenWithTheSameNames) {
  Add("a", /*member=*/true).set_region("west");
  EXPECT_EQ(Set({"a", "b", "c", "--only-region", "default", "--dry-run"}), kDone) << err;
  EXPECT_THAT(node.planned.changes().remove(), ElementsAre(Id(4)));
}

TEST_F(AutomationTest, ANodeThatIsDownNeedsNoClaimUnlessAnotherHolderRestartsIt) {
  Down(1);
  topology.mutable_nodes(0)->mutable_facts()->set_stop_claimed_by("ann");
  EXPECT_EQ(Gyre({"cluster", "claim-stop", "a"}), kOtherFailure);
  EXPECT_THAT(err, HasSubstr("ann is restarting"));
  topology.mutable_nodes(0)->set_state_ms(300'000);
  EXPECT_EQ(Gyre({"cluster", "claim-stop", "a"}), kDone);
  EXPECT_THAT(err, HasSubstr("is down already"));
}

TEST_F(AutomationTest, AHookThatExceptsADroppedKeyspaceStillWaitsForItsTurn) {
  topology.set_answered_by(Id(1));
  Down(2);
  EXPECT_EQ(Gyre({"cluster", "claim-stop", "--self", "--except=dropped"}), kOtherFailure);
  EXPECT_THAT(err, HasSubstr("should not be restarted now"));
}

TEST_F(AutomationTest, WrongClaimsAreUsageErrors) {
  for (const char* wrong : {"--for=0s", "--for=2h", "--holder=a b", "--self", "--except=none"})
    EXPECT_EQ(Gyre({"cluster", "claim-stop", "a", wrong}), kUsage) << wrong;
  endpoint += "," + endpoint;
  EXPECT_EQ(Gyre({"cluster", "claim-stop", "--self"}), kUsage);
}

}  // namespace
}  // namespace gyre::cli
