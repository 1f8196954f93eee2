// The client beside a node that accepts connections and answers nothing.
#include <absl/synchronization/notification.h>
#include <gtest/gtest.h>

#include "client/sdk/transport/discovery.h"
#include "gyre/admin.h"
#include "gyre/client.h"
#include "tests/client/sdk/fake_kv.h"
#include "tests/client/sdk/loopback_relay.h"

namespace gyre {
namespace {

using namespace std::chrono_literals;

// The calls under test would wait for the hung node until their deadline: a delete has no shorter attempts,
// and the connect timeout is longer than the call's.
struct HungNode : testing::Test {
  HungNode() { hung.SetPaused(true); }

  static Client Connect(std::vector<std::string> endpoints) {
    return *Client::Connect({.endpoints = std::move(endpoints), .timeout = 4s, .connect_timeout = 1min});
  }
  void Advertise(const std::vector<std::string>& addresses) {
    v1::Topology topology;
    topology.set_cluster_id(1);
    topology.set_layout_epoch(1);
    topology.add_keyspaces()->set_name("default");
    topology.mutable_keyspaces(0)->set_n(1);
    for (size_t i = 0; i < addresses.size(); ++i)
      AddNode(topology, "000000000000000" + std::to_string(i + 1), addresses[i], i);
    node.SetTopology(topology);
  }

  std::atomic<bool> refuses = false;
  FakeKv node{[this](const v1::SessionBatch& batch, v1::SessionReplies& replies) {
    Echo(batch, replies);
    if (refuses) replies.mutable_replies(0)->set_code(grpc::StatusCode::INVALID_ARGUMENT);
    return true;
  }};
  LoopbackRelay hung{node.address()};
};

TEST_F(HungNode, ANewClientTriesTheNextEndpoint) {
  EXPECT_EQ(Connect({hung.address(), node.address()}).Delete("cart").status(), absl::OkStatus());
}

TEST_F(HungNode, SoDoesRulesOf) {
  Advertise({node.address()});
  EXPECT_EQ(Connect({hung.address(), node.address()}).RulesOf("default").status(), absl::OkStatus());
}

// If it gave each endpoint a second, three of them would use up its timeout.
TEST_F(HungNode, SoDoesTheAdminClient) {
  AdminClient admin({hung.address(), hung.address(), hung.address(), node.address()}, 3s, std::nullopt);
  EXPECT_EQ(admin.NowMs().status(), absl::OkStatus());
}

TEST_F(HungNode, AWorkingConnectionIsPreferredToASilentAddress) {
  LoopbackRelay also_hung(node.address());
  also_hung.SetPaused(true);
  Advertise({hung.address(), also_hung.address()});
  Client client = Connect({node.address()});
  ASSERT_EQ(client.Delete("cart").status(), absl::OkStatus());  // It learns the members' addresses.
  refuses = true;                                               // An error lists the nodes that were asked.
  const std::vector<std::string> asked = NodesAsked(client.Delete("cart").status());
  ASSERT_EQ(asked.size(), 2U) << "only one of the silent members is tried";
  EXPECT_EQ(asked.back(), node.address());
}

TEST_F(HungNode, SoIsOneThatHasStalled) {
  const auto timer = std::make_shared<Timer>();
  const auto running = std::make_shared<Running>();
  const auto discovery = std::make_shared<Discovery>(
      GrpcConnectionOptions{.endpoints = {hung.address(), node.address()}, .connect_timeout = 1min}, timer,
      running);
  discovery->PeerOf(1)->Connect();
  const auto give_up = std::chrono::steady_clock::now() + 1min;
  while (!discovery->HasWorkingSession() && std::chrono::steady_clock::now() < give_up)
    std::this_thread::yield();
  discovery->OnStall(0, 1s);
  discovery->OnStall(1, 1s);
  EXPECT_EQ(discovery->Pick(GetRequest{}, {}), 1U);
  discovery->Shutdown();
  timer->Stop();
  EXPECT_TRUE(running->Wait(1min));
}

TEST_F(HungNode, TheTimeoutOfAReadLeavesTheOtherCallsOfTheStreamAlone) {
  absl::Notification has_delete;
  v1::SessionBatch held;
  FakeKv slow([&](const v1::SessionBatch& batch, v1::SessionReplies& replies) {
    held.MergeFrom(batch);
    if (batch.requests(0).has_delete_()) has_delete.Notify();
    if (batch.requests(0).has_put()) AnswerAll(held, replies, "value");
    return true;
  });
  Client client = Connect({slow.address()});
  auto deleted = client.StartDelete("cart", {.timeout = 1min});
  has_delete.WaitForNotification();
  EXPECT_EQ(client.Get("price", {.timeout = 1s}).status().code(), absl::StatusCode::kDeadlineExceeded);
  EXPECT_EQ(client.Put("cart", "milk", {.timeout = 1min}).status(), absl::OkStatus());
  EXPECT_EQ(deleted.get().status(), absl::OkStatus());
  EXPECT_EQ(slow.batch_sizes(), std::vector({1, 1, 1}));
  EXPECT_EQ(slow.sessions(), 1);
}

TEST_F(HungNode, SoDoesTheTimeoutOfAWrite) {
  v1::SessionBatch held;
  FakeKv slow([&](const v1::SessionBatch& batch, v1::SessionReplies& replies) {
    held.MergeFrom(batch);
    if (batch.requests(0).has_get()) AnswerAll(held, replies, "value");
    return true;
  });
  Client client = Connect({slow.address()});
  auto deleted = client.StartDelete("cart", {.timeout = 1min});
  EXPECT_EQ(client.Put("cart", "milk", {.timeout = 1s}).status().code(), absl::StatusCode::kDeadlineExceeded);
  EXPECT_EQ(client.Get("price", {.timeout = 1min}).status(), absl::OkStatus());
  EXPECT_EQ(deleted.get().status(), absl::OkStatus());
  EXPECT_EQ(slow.sessions(), 1);
}

}  // namespace
}  // namespace gyre
