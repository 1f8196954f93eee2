// A client follows a take-over, and sends nothing to the nodes that were left behind.
#include <chrono>
#include <future>
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "client/sdk/transport/cluster/lineage.h"
#include "client/sdk/transport/grpc_connection.h"
#include "gyre/client.h"
#include "tests/client/sdk/fake_kv.h"

namespace gyre {
namespace {

constexpr uint64_t kOldCluster = 1;
constexpr uint64_t kNewCluster = 2;
constexpr char kKeptId[] = "000000000000000a";
constexpr char kLostId[] = "000000000000000b";

FakeKv::Handler AnswersWith(const std::string& value, uint64_t epoch) {
  return [=](const v1::SessionBatch& batch, v1::SessionReplies& replies) {
    AnswerAll(batch, replies, value, epoch);
    return true;
  };
}

// The lost node has gone on to layout 9, and takes the kept one for down. The kept node's take-over is
// layout 5.
class TakeOverTest : public testing::Test {
 protected:
  TakeOverTest() {
    v1::Topology old_side = Both(kOldCluster, 9, kLostId);
    old_side.mutable_nodes(0)->set_state(v1::Node::DOWN);
    lost.SetTopology(old_side);
    kept.SetTopology(NewSide());
  }

  v1::Topology Both(uint64_t cluster, uint64_t epoch, const std::string& answered_by) const {
    v1::Topology topology;
    topology.set_cluster_id(cluster);
    topology.set_layout_epoch(epoch);
    topology.set_answered_by(answered_by);
    AddNode(topology, kKeptId, kept.address(), uint64_t{1} << 63);
    AddNode(topology, kLostId, lost.address(), ~uint64_t{0});
    return topology;
  }
  v1::Topology NewSide() const {
    v1::Topology topology = Both(kNewCluster, 5, kKeptId);
    topology.add_former_cluster_ids(kOldCluster);
    topology.mutable_nodes(1)->set_state(v1::Node::DOWN);
    topology.mutable_nodes(1)->set_given_up(true);
    return topology;
  }
  static Client Connect(std::vector<std::string> endpoints) {
    return *Client::Connect({.endpoints = std::move(endpoints), .timeout = std::chrono::seconds(2)});
  }
  // Who has answered, or the error.
  static std::string Ask(Client& client, const std::string& key = "k") {
    const auto got = client.Get(key);
    return got.ok() ? got->values.at(0).bytes : got.status().ToString();
  }

  FakeKv kept{AnswersWith("kept", 5)};
  FakeKv lost{AnswersWith("lost", 10)};  // each answer makes the client ask for a topology
};

TEST_F(TakeOverTest, AClientOfTheLostSideFindsTheKeptOneAndStays) {
  Client client = Connect({lost.address()});
  ASSERT_EQ(Ask(client), "lost");
  const auto deadline = std::chrono::steady_clock::now() + std::chrono::seconds(20);
  while (Ask(client) != "kept") ASSERT_LT(std::chrono::steady_clock::now(), deadline);
  for (int key = 0; key < 50; ++key) EXPECT_EQ(Ask(client, std::to_string(key)), "kept");

  // Not even when nobody else is left, although the lost node is an endpoint and had a session.
  const size_t batches = lost.batch_sizes().size();
  kept.Stop();
  EXPECT_FALSE(client.Get("k").ok());
  EXPECT_EQ(lost.batch_sizes().size(), batches);
}

TEST_F(TakeOverTest, TheEndpointsAreAskedWhenTheLostSideKnowsNoAddress) {
  v1::Topology restarted = Both(kOldCluster, 9, kLostId);
  restarted.mutable_nodes(0)->set_state(v1::Node::DOWN);
  restarted.mutable_nodes(0)->clear_address();
  lost.SetTopology(restarted);
  Client client = Connect({lost.address(), kept.address()});
  ASSERT_EQ(Ask(client), "lost");
  const auto deadline = std::chrono::steady_clock::now() + std::chrono::seconds(20);
  while (Ask(client) != "kept") ASSERT_LT(std::chrono::steady_clock::now(), deadline);
}

TEST_F(TakeOverTest, AnEndpointWithAFormerIdGetsNoSession) {
  v1::Topology replaced = NewSide();
  replaced.mutable_nodes()->RemoveLast();
  kept.SetTopology(replaced);
  Client client = Connect({kept.address(), lost.address()});
  ASSERT_EQ(Ask(client), "kept");
  kept.Stop();
  EXPECT_FALSE(client.Get("k").ok());
  lost.AwaitTopologies(1);
  EXPECT_EQ(lost.sessions(), 0);
}

TEST_F(TakeOverTest, ANewNodeAtTheAddressOfALostOneGetsCalls) {
  Client client = Connect({kept.address(), lost.address()});
  ASSERT_EQ(Ask(client), "kept");
  kept.Stop();
  ASSERT_FALSE(client.Get("k").ok());
  v1::Topology replaced = Both(kNewCluster, 10, "000000000000000c");
  replaced.add_former_cluster_ids(kOldCluster);
  replaced.mutable_nodes(1)->set_id("000000000000000c");
  lost.SetTopology(replaced);
  const auto deadline = std::chrono::steady_clock::now() + std::chrono::seconds(20);
  while (Ask(client) != "lost") ASSERT_LT(std::chrono::steady_clock::now(), deadline);
}

TEST_F(TakeOverTest, AnotherClusterAtAMembersAddressGetsNoCalls) {
  kept.SetTopology(Both(kOldCluster, 5, kKeptId));
  lost.SetTopology(Both(/*cluster=*/3, 9, "c"));
  Client of_one = Connect({kept.address()});
  Client of_both = Connect({kept.address(), lost.address()});
  for (int key = 0; key < 50; ++key) EXPECT_EQ(Ask(of_one) + Ask(of_both), "keptkept");
  kept.Stop();
  EXPECT_FALSE(of_one.Get("k").ok());
  EXPECT_EQ(lost.sessions(), 0);
}

// The client learns its cluster from the endpoint `lost`, and opens no session. Then another cluster is
// there.
class ReusedEndpointTest : public TakeOverTest {
 protected:
  void SetUp() override {
    kept.SetTopology(Both(kOldCluster, 5, kKeptId));
    lost.SetTopology(Both(kOldCluster, 5, kLostId));
    Probe();
    ASSERT_EQ(connection->FirstClusterId(), kOldCluster);
    lost.SetTopology(Both(kNewCluster, 1, "c"));
  }
  void TearDown() override { connection->Shutdown(); }
  void Probe() {
    const auto done = std::make_shared<std::promise<void>>();
    const std::future<void> answered = done->get_future();
    connection->AskRules(PeerId{0}, "default", [done](const auto&) { done->set_value(); });
    answered.wait();
  }

  const std::shared_ptr<Connection> connection =
      MakeGrpcConnection({.endpoints = {lost.address()}, .connect_timeout = std::chrono::seconds(10)});
};

TEST_F(ReusedEndpointTest, AClientStaysWhileAMemberAnswers) {
  Probe();
  EXPECT_EQ(connection->FirstClusterId(), kOldCluster);
}

TEST_F(ReusedEndpointTest, TheFirstProbeFollowsIfNoMemberCanBeReached) {
  kept.Stop();
  Probe();
  EXPECT_EQ(connection->FirstClusterId(), kNewCluster);
}

TEST_F(ReusedEndpointTest, TheFirstProbeFollowsIfAllMembersWereReplaced) {
  kept.SetTopology(Both(kNewCluster, 1, "d"));
  Probe();
  EXPECT_EQ(connection->FirstClusterId(), kNewCluster);
}

TEST_F(TakeOverTest, TheEndpointServesWhenManyMembersAreOutOfReach) {
  lost.Stop();
  const std::string port = lost.address().substr(lost.address().rfind(':'));
  v1::Topology topology = Both(kOldCluster, 5, kKeptId);
  topology.clear_nodes();
  for (uint64_t i = 10; i < 40; ++i)
    AddNode(topology, "00000000000000" + std::to_string(i), "127.0.0." + std::to_string(i) + port, i << 58);
  kept.SetTopology(topology);
  Client client = *Client::Connect({.endpoints = {kept.address()}, .timeout = std::chrono::seconds(20)});
  for (int key = 0; key < 10; ++key) EXPECT_EQ(Ask(client, std::to_string(key)), "kept");
}

TEST_F(TakeOverTest, TheLineageTellsSuccessorsFromThoseLeftBehind) {
  Lineage lineage;
  lineage.Follow(NewSide());
  const auto verdict = [&](const Lineage::Origin& origin) -> std::string {
    if (lineage.Disowns(origin)) return "disowned";
    if (lineage.IsStranger(origin)) return "stranger";
    return lineage.IsSucceededBy(origin) ? "successor" : "by its epoch";
  };
  EXPECT_EQ(verdict({kNewCluster, {kOldCluster}, kKeptId}), "by its epoch");
  EXPECT_EQ(verdict({kOldCluster, {}, "c"}), "disowned");
  EXPECT_EQ(verdict({kNewCluster, {kOldCluster}, kLostId}), "disowned") << "it was given up";
  EXPECT_EQ(verdict({3, {kOldCluster}, "c"}), "disowned") << "a take-over of the lost side";
  EXPECT_EQ(verdict({3, {kOldCluster, kNewCluster}, "c"}), "successor");
  EXPECT_EQ(verdict({3, {}, "c"}), "stranger") << "a cluster that was formed again from nothing";
  EXPECT_EQ(verdict({0, {}, "c"}), "by its epoch") << "a node that has joined none yet";
}

}  // namespace
}  // namespace gyre
