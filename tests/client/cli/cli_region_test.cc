// The operators' commands against two nodes in this process, one in each region.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "tests/client/cli/command_test.h"
#include "tests/client/sdk/fake_admin.h"

namespace gyre::cli {
namespace {

using testing::HasSubstr;

class TwoRegionsTest : public CommandTest {
 protected:
  TwoRegionsTest() {
    endpoint = east.address() + "," + west.address();
    v1::Topology& topology = *east.status.mutable_topology();
    for (const auto& [node, region] : {std::pair{&east, "east"}, std::pair{&west, "west"}}) {
      topology.add_regions(region);
      v1::Node& member = *topology.add_nodes();
      member.set_member(true);
      member.set_address(node->address());
      member.set_region(region);
    }
    topology.set_region("west");
    west.status = east.status;
    topology.set_region("east");
  }

  FakeAdmin east;
  FakeAdmin west;
};

TEST_F(TwoRegionsTest, OnlyTheNamedRegionIsAsked) {
  EXPECT_EQ(Gyre({"--region", "west", "cluster", "moves", "abort"}), kDone) << err;
  EXPECT_EQ(std::pair(east.aborts, west.aborts), std::pair(0, 1));
  EXPECT_EQ(Gyre({"cluster", "moves", "abort"}), kDone) << err;
  EXPECT_EQ(std::pair(east.aborts, west.aborts), std::pair(1, 1));
}

TEST_F(TwoRegionsTest, NoOtherRegionStandsIn) {
  west.reached = {grpc::StatusCode::UNAVAILABLE, "down"};
  EXPECT_EQ(Gyre({"--region", "west", "cluster", "status"}), kUnavailable);
  EXPECT_THAT(err, HasSubstr("no endpoint answers from region west"));
  EXPECT_EQ(out, "");
  EXPECT_EQ(Gyre({"--region", "west", "cluster", "claim-stop", "a"}), kOtherFailure);
}

TEST_F(TwoRegionsTest, ARefusalNamesTheEndpointsOrTheRegions) {
  endpoint = east.address();
  for (const auto& [group, command] :
       {std::pair{"cluster", "status"}, {"keyspace", "list"}, {"node", "stats"}}) {
    EXPECT_EQ(Gyre({"--region", "west", group, command}), kUsage);
    EXPECT_THAT(err, HasSubstr("no endpoint is in region west. Give --endpoints " + west.address()));
  }
  EXPECT_EQ(Gyre({"--region", "wset", "cluster", "status"}), kUsage);
  EXPECT_THAT(err, HasSubstr("regions: east, west"));
  EXPECT_EQ(Gyre({"--region", "west", "cluster", "status", "--help"}), kDone);
}

TEST_F(TwoRegionsTest, DroppingCopiesMayMoveWrites) {
  auto& placement = *east.plan.mutable_changes()->add_placements();
  placement.set_keyspaces("carts");
  placement.add_copies()->set_region("west");
  east.plan.add_region_losses("Losing west stops nothing.");
  EXPECT_EQ(Gyre({"cluster", "plan", "--copies", "carts:west=0"}), kDone) << err;
  EXPECT_THAT(out, HasSubstr("\nno node gets a new copy, but writes that have not crossed"));
}

}  // namespace
}  // namespace gyre::cli
