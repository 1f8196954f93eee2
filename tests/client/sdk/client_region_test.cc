// A client finds its region, and sends no call to another.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "client/sdk/transport/cluster/own_region.h"
#include "client/sdk/transport/discovery.h"
#include "gyre/client.h"
#include "tests/client/sdk/fake_kv.h"

namespace gyre {
namespace {

// Node 1 is in the east, and node 2 in the west. The east loses the answer to every put.
class ClientRegionTest : public testing::Test {
 protected:
  ClientRegionTest() {
    east.SetTopology(SeenBy(1));
    west.SetTopology(SeenBy(2));
  }

  // `regions` has that of each node.
  v1::Topology SeenBy(uint64_t asked, const std::vector<std::string>& regions = {"east", "west"}) const {
    v1::Topology topology;
    topology.set_cluster_id(1);
    topology.set_layout_epoch(1);
    topology.set_layout_digest("digest");
    topology.set_answered_by(ToString(NodeId{asked}));
    topology.set_region(regions[asked - 1]);
    for (uint64_t i = 1; i <= regions.size(); ++i) {
      AddNode(topology, ToString(NodeId{i}), (i == 1 ? east : west).address(), i << 62);
      topology.mutable_nodes()->rbegin()->set_region(regions[i - 1]);
      if (!regions[i - 1].empty()) topology.add_regions(regions[i - 1]);
      if (i != asked) topology.mutable_distant_nodes()->AddAllocated(topology.mutable_nodes()->ReleaseLast());
    }
    return topology;
  }
  static Client Connect(std::vector<std::string> endpoints, std::string region = "") {
    return *Client::Connect({.endpoints = std::move(endpoints),
                             .timeout = std::chrono::seconds(60),
                             .connect_timeout = std::chrono::seconds(20),
                             .region = std::move(region)});
  }
  static absl::Status Admits(const OwnRegion& own, const v1::Topology& topology) {
    return own.Admits(Lineage::OriginOf(topology), "a:1");
  }

  FakeKv east{
      [](const auto& batch, auto& replies) { return !batch.requests(0).has_put() && Echo(batch, replies); }};
  FakeKv west{Echo};
};

TEST_F(ClientRegionTest, APutIsNeverRetriedInAnotherRegion) {
  Client client = Connect({east.address(), west.address()});
  EXPECT_EQ(client.Region(), "");
  for (int key = 0; key < 20; ++key) ASSERT_TRUE(client.Get(std::to_string(key)).ok());
  EXPECT_EQ(client.Region(), "east");
  auto put = client.StartPut("cart", "milk");
  west.AwaitTopologies(1);
  east.Stop();
  EXPECT_TRUE(OutcomeUnknown(put.get().status()));
  EXPECT_THAT(client.Get("cart").status().ToString(), testing::HasSubstr("this client stays in region east"));
  EXPECT_EQ(west.sessions(), 0);
}

TEST_F(ClientRegionTest, AnEndpointInAnotherRegionLeadsToTheWantedOne) {
  EXPECT_EQ(Connect({east.address()}, "west").Put("cart", "milk").status(), absl::OkStatus());
  EXPECT_EQ(east.sessions(), 0);
}

TEST_F(ClientRegionTest, BehindForwardedPortsOnlyTheOwnRegionsEndpointServes) {
  v1::Topology of_east = SeenBy(1);
  v1::Topology of_west = SeenBy(2);
  of_east.mutable_distant_nodes(0)->clear_address();
  of_west.mutable_nodes(0)->clear_address();
  east.SetTopology(of_east);
  west.SetTopology(of_west);
  EXPECT_EQ(Connect({east.address(), west.address()}, "west").Put("cart", "milk").status(), absl::OkStatus());
  EXPECT_EQ(Connect({east.address()}, "west").Put("cart", "milk").status().code(),
            absl::StatusCode::kUnavailable);
  EXPECT_EQ(east.sessions(), 0);
}

TEST_F(ClientRegionTest, AMisspeltRegionIsNamed) {
  const absl::Status status = Connect({east.address()}, "wets").Put("cart", "milk").status();
  EXPECT_EQ(status.code(), absl::StatusCode::kInvalidArgument);
  EXPECT_EQ(status.message(),
            "the cluster has no region \"wets\"; start this client with one of these: east, west");
  EXPECT_EQ(east.sessions() + west.sessions(), 0);
  EXPECT_FALSE(Client::Connect({.endpoints = {east.address()}, .region = "far west"}).ok());
}

TEST_F(ClientRegionTest, ARenameIsFollowedWhoeverReportsIt) {
  OwnRegion own("");
  own.Follow(SeenBy(1, {""}));
  EXPECT_EQ(own.name(), "");
  own.Follow(SeenBy(2, {"default", "west"}));
  EXPECT_EQ(own.name(), "default");
  own.Follow(SeenBy(2));
  EXPECT_EQ(own.name(), "east");
  EXPECT_TRUE(Admits(own, SeenBy(1, {"default", "west"})).ok()) << "it has not heard of the rename";
  EXPECT_FALSE(Admits(own, SeenBy(2, {"", ""})).ok()) << "it was probed before it joined";
}

TEST_F(ClientRegionTest, ARegionIsNeitherChosenBeforeItHasMembersNorLeftAfterwards) {
  OwnRegion own("");
  v1::Topology waiting = SeenBy(2);
  waiting.mutable_nodes(0)->set_member(false);
  EXPECT_EQ(own.NameIn(waiting), "");
  EXPECT_EQ(Admits(own, waiting).code(), absl::StatusCode::kUnavailable);
  own.Follow(SeenBy(2));
  own.Follow(SeenBy(1, {"east"}));
  EXPECT_EQ(Admits(own, SeenBy(1)),
            absl::UnavailableError(
                "the cluster has no region \"west\" any more; start this client with one of these: east"));
}

TEST_F(ClientRegionTest, DistantSourcesArePolledThroughTheOwnRegion) {
  const auto timer = std::make_shared<Timer>();
  const auto discovery =
      std::make_shared<Discovery>(GrpcConnectionOptions{.endpoints = {east.address()}, .region = "west"},
                                  timer, std::make_shared<Running>());
  discovery->Shutdown();  // It asks nobody by itself.
  timer->Stop();
  EXPECT_FALSE(discovery->OnTopology(0, SeenBy(1)).ok());
  EXPECT_EQ(discovery->LayoutDigest(), "");
  EXPECT_TRUE(discovery->OnTopology(1, SeenBy(2)).ok());
  const PollRouter::Paths paths = discovery->PathsTo(1);
  EXPECT_EQ(paths.direct, nullptr);
  EXPECT_THAT(paths.relays, testing::Each(discovery->PeerOf(1)));
  EXPECT_TRUE(discovery->OnSources(1, "west").ok());
  EXPECT_FALSE(discovery->OnSources(1, "east").ok());
}

TEST_F(ClientRegionTest, ATakeOverByAnotherRegionDisownsTheOwnNodes) {
  v1::Topology taken = SeenBy(1);
  taken.mutable_distant_nodes(0)->set_given_up(true);
  Lineage lineage;
  lineage.Follow(taken);
  EXPECT_TRUE(lineage.Disowns(Lineage::OriginOf(SeenBy(2))));
}

}  // namespace
}  // namespace gyre
