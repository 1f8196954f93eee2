// What operators are told of nodes that leave, and that apply --wait waits for them.
#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <string>
#include <vector>

#include "tests/client/cli/command_test.h"
#include "tests/client/sdk/fake_admin.h"

namespace gyre::cli {
namespace {

using testing::HasSubstr;

constexpr char kLeaver[] = "000000000000000a";

class LeaversTest : public CommandTest {
 protected:
  LeaversTest() {
    endpoint = node.address();
    node.status.mutable_topology()->set_layout_epoch(8);
    node.status.mutable_topology()->set_active_layouts(1);
    v1::Leaver& leaver = *node.status.add_leavers();
    leaver.mutable_node()->set_id(kLeaver);
    leaver.mutable_node()->mutable_facts()->set_hints_held(12);
    node.plan.set_base_epoch(7);
    node.plan.mutable_changes()->add_remove(kLeaver);
    node.apply.set_layout_epoch(8);
    v1::MovesReply moved;
    moved.set_layout_epoch(8);
    moved.set_active_layouts(1);
    moved.set_finished(true);
    node.moves = {moved};
  }
  v1::Leaver& leaver() { return *node.status.mutable_leavers(0); }

  int Apply(std::vector<std::string> flags) {
    EXPECT_EQ(Gyre({"cluster", "plan", "--remove", kLeaver, "--out", file}), kDone) << err;
    flags.insert(flags.end(), {"cluster", "apply", "--wait", file});
    return Gyre(flags);
  }

  FakeAdmin node;
  const std::string file = testing::TempDir() + "leaver-plan.json";
};

TEST_F(LeaversTest, ApplyWaitsUntilTheyMayBeStopped) {
  int looks = 0;
  node.status_changes = [&](v1::ClusterStatusReply&) {
    if (++looks == 3) leaver().set_handed_over(true);
  };
  ASSERT_EQ(Apply({}), kDone) << err;
  EXPECT_GE(looks, 3);
  EXPECT_THAT(out, HasSubstr("has left and handed over all that it had: it may be stopped"));
  ASSERT_EQ(Apply({"-o", "json"}), kDone) << err;
  EXPECT_EQ(
      out,
      "{\"layout\":8,\"leavers\":[{\"id\":\"000000000000000a\",\"address\":\"\",\"state\":\"up\","
      "\"hints_held\":12,\"handed_over\":true,\"refused_records\":0,\"given_up\":false,\"name\":\"\"}]}\n");
}

TEST_F(LeaversTest, ApplyDoesNotWaitForOneThatIsDown) {
  leaver().mutable_node()->set_state(v1::Node::DOWN);
  leaver().mutable_node()->set_state_ms(60'000);
  ASSERT_EQ(Apply({}), kDone) << err;
  EXPECT_THAT(out, HasSubstr("Start it within an hour to recover writes that only it holds"));
  EXPECT_THAT(out, HasSubstr("gyre cluster give-up 000000000000000a ends the wait"));
}

TEST_F(LeaversTest, ApplyDoesNotWaitForOneThatWasGivenUp) {
  leaver().mutable_node()->set_state(v1::Node::DOWN);
  leaver().mutable_node()->set_given_up(true);
  ASSERT_EQ(Apply({}), kDone) << err;
  EXPECT_THAT(out, HasSubstr("node 000000000000000a has left and was given up: nothing waits for it\n"));
}

TEST_F(LeaversTest, ApplySaysThatOneWentAwayWithWhatOnlyItHas) {
  int looks = 0;
  node.status_changes = [&](v1::ClusterStatusReply&) {
    if (++looks < 3) return;
    leaver().mutable_node()->set_state(v1::Node::SUSPECT);
    leaver().mutable_node()->set_state_ms(10'000);
  };
  EXPECT_EQ(Apply({}), kOtherFailure);
  EXPECT_THAT(err, HasSubstr("has left and is down"));
}

TEST_F(LeaversTest, MovesAndStatusSayWhenTheyMayBeStopped) {
  for (const char* const command : {"moves", "status"}) {
    leaver().set_handed_over(false);
    ASSERT_EQ(Gyre({"cluster", command}), kDone) << err;
    EXPECT_THAT(
        out, HasSubstr("is handing over writes that only it holds, 12 hints among them: do not stop it yet"));
    leaver().set_handed_over(true);
    ASSERT_EQ(Gyre({"cluster", command}), kDone) << err;
    EXPECT_THAT(out, HasSubstr("it may be stopped"));
  }
  ASSERT_EQ(Gyre({"-o", "json", "cluster", "status"}), kDone) << err;
  EXPECT_EQ(Json::parse(out)["leavers"][0]["handed_over"], true);
}

}  // namespace
}  // namespace gyre::cli
