// The commands that take longer the more rows there are, against nodes in this process.
#include <array>
#include <cstdlib>
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "tests/client/cli/command_test.h"
#include "tests/client/sdk/fake_admin.h"

namespace gyre::cli {
namespace {

using std::chrono::hours;
using testing::HasSubstr;
using Words = std::vector<std::string>;

class LongWorkTest : public CommandTest {
 protected:
  LongWorkTest() {
    unsetenv("GYRE_TIMEOUT");
    endpoint = nodes[0].address();
    std::string id = "a";
    for (FakeAdmin& node : nodes) {
      v1::Node& member = *nodes[0].status.mutable_topology()->add_nodes();
      member.set_id(id);
      member.set_address(node.address());
      member.set_member(true);
      node.verified.set_leaves(4);
      node.verified.set_rows(10);
      ++id[0];
    }
  }

  // The time that the last node was allowed for the command's work.
  int64_t HoursAllowed(const Words& command) {
    nodes[2].time_to_work = {};
    EXPECT_EQ(Gyre(command), kDone) << err;
    return std::chrono::round<hours>(nodes[2].time_to_work).count();
  }

  std::array<FakeAdmin, 3> nodes;
  const std::vector<Words> commands = {
      {"node", "verify"}, {"cluster", "digests"}, {"cluster", "repair", "--wait"}};
};

TEST_F(LongWorkTest, EachNodeGetsTwelveHoursByDefault) {
  for (const Words& command : commands) EXPECT_EQ(HoursAllowed(command), 12) << command[1];
}

TEST_F(LongWorkTest, ATimeoutThatIsSetHolds) {
  for (Words command : commands) {
    setenv("GYRE_TIMEOUT", "1h", 1);
    EXPECT_EQ(HoursAllowed(command), 1) << command[1];
    unsetenv("GYRE_TIMEOUT");
    command.insert(command.begin(), {"--timeout", "2d"});
    EXPECT_EQ(HoursAllowed(command), 48) << command[3];
  }
}

TEST_F(LongWorkTest, ATimeoutNamesTheNodeAndTheFlag) {
  nodes[1].work = {grpc::StatusCode::DEADLINE_EXCEEDED, "Deadline Exceeded"};
  for (const Words& command : commands) {
    EXPECT_EQ(Gyre(command), kUnavailable) << command[1];
    EXPECT_THAT(err, HasSubstr("node b: Deadline Exceeded (give a longer --timeout)"));
  }
}

TEST_F(LongWorkTest, ALongerTimeoutIsNotAdvisedForANodeThatIsSilent) {
  nodes[1].reached = {grpc::StatusCode::DEADLINE_EXCEEDED, "Deadline Exceeded"};
  EXPECT_EQ(Gyre({"cluster", "digests"}), kUnavailable);
  EXPECT_EQ(err,
            "gyre: node b: node " + nodes[1].address() + " did not answer in time (DEADLINE_EXCEEDED)\n");
}

TEST_F(LongWorkTest, ANodeThatIsSaidToBeDownGetsLittleTimeToAnswer) {
  nodes[0].status.mutable_topology()->mutable_nodes(1)->set_state(v1::Node::DOWN);
  nodes[1].reached = {grpc::StatusCode::DEADLINE_EXCEEDED, "Deadline Exceeded"};
  EXPECT_EQ(Gyre({"node", "verify"}), kUnavailable);
  EXPECT_LT(nodes[1].time_to_reach, std::chrono::seconds(2));
}

TEST_F(LongWorkTest, RepairNamesANodeThatStillRefills) {
  nodes[0].status.mutable_topology()->mutable_nodes(1)->mutable_facts()->set_filling(true);
  EXPECT_EQ(Gyre({"cluster", "repair", "--wait"}), kDone);
  EXPECT_THAT(err, HasSubstr("node b was still refilling its store"));
}

TEST_F(LongWorkTest, VerifySumsAllNodes) {
  nodes[1].verified.set_differences(1);
  EXPECT_EQ(Gyre({"node", "verify"}), kOtherFailure);
  EXPECT_EQ(out, "12 leaves, 30 rows, 1 differences\n");
}

TEST_F(LongWorkTest, VerifyGoesOnAfterANodeThatFailsAndReportsAllInOneError) {
  nodes[0].work = {grpc::StatusCode::UNAVAILABLE, "it shuts down"};
  EXPECT_EQ(Gyre({"node", "verify"}), kUnavailable);
  nodes[1].verified.set_differences(2);
  EXPECT_EQ(Gyre({"node", "verify"}), kOtherFailure);
  nodes[1].work = {grpc::StatusCode::DATA_LOSS, "it is damaged"};
  EXPECT_EQ(Gyre({"-o", "json", "node", "verify"}), kOtherFailure);
  EXPECT_EQ(out, "");
  EXPECT_THAT(Json::parse(err).dump(),
              HasSubstr("\"node a: it shuts down; node b: it is damaged; 1 of 3 nodes verified: 4 leaves, 10 "
                        "rows, 0 differences\""));
}

}  // namespace
}  // namespace gyre::cli
