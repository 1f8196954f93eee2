// What the client sends after an attempt of a write was lost or refused.
#include <absl/synchronization/mutex.h>
#include <gtest/gtest.h>

#include "gyre/client.h"
#include "tests/client/sdk/fake_kv.h"
#include "tests/client/sdk/loopback_relay.h"

namespace gyre {
namespace {

using namespace std::chrono_literals;

// The cluster's time is in 1970, so that any use of the client's own clock shows.
struct WriteFailover : testing::Test {
  static constexpr uint64_t kClusterMs = 1'000'000;

  // The first address is the only replica of every key.
  Client Connect(const std::string& conflict, const std::vector<std::string>& addresses) {
    v1::Topology topology;
    topology.set_cluster_id(1);
    topology.set_layout_epoch(1);
    topology.set_now_ms(kClusterMs);
    topology.set_orders_writes(orders_writes);
    v1::Keyspace& keyspace = *topology.add_keyspaces();
    keyspace.set_name("default");
    keyspace.set_n(1);
    keyspace.set_conflict(conflict);
    for (size_t i = 0; i < addresses.size(); ++i) {
      AddNode(topology, "000000000000000" + std::to_string(i + 1), addresses[i], i);
    }
    node.SetTopology(topology);
    return *Client::Connect({.endpoints = {addresses[0]}, .timeout = 1h, .connect_timeout = 1min});
  }

  // What the node does with its first request: it breaks the session, or sends this reply. A reply without
  // an error is withheld.
  void FirstReply(std::optional<v1::SessionReply> reply) {
    const absl::MutexLock lock(&mutex);
    first_reply = std::move(reply);
  }
  v1::SessionBatch Requests() {
    const absl::MutexLock lock(&mutex);
    return requests;
  }

  bool orders_writes = true;
  absl::Mutex mutex;
  std::optional<v1::SessionReply> first_reply;
  v1::SessionBatch requests;
  FakeKv node{[this](const v1::SessionBatch& batch, v1::SessionReplies& replies) {
    const absl::MutexLock lock(&mutex);
    requests.MergeFrom(batch);
    if (requests.requests_size() > 1) return Echo(batch, replies);
    if (!first_reply) return false;
    first_reply->set_id(batch.requests(0).id());
    if (first_reply->code() != 0) *replies.add_replies() = *first_reply;
    return true;
  }};
};

TEST_F(WriteFailover, ALastWriteWinsRetryIsOrderedAfterTheFirstAttempt) {
  ASSERT_EQ(Connect("last-write-wins", {node.address()}).Put("cart", "milk").status(), absl::OkStatus());
  const v1::SessionBatch sent = Requests();
  ASSERT_EQ(sent.requests_size(), 2);
  const uint64_t limit_ms = sent.requests(0).put().timestamp_limit_ms();
  EXPECT_EQ(limit_ms / kClusterMs, 1U);
  EXPECT_EQ(sent.requests(1).put().timestamp_floor_ms(), limit_ms);
  EXPECT_GT(sent.requests(1).put().timestamp_limit_ms(), limit_ms);
}

TEST_F(WriteFailover, ARefusedAttemptIsSentAgainWithAHigherLimit) {
  v1::SessionReply late;
  late.set_code(grpc::StatusCode::UNAVAILABLE);
  late.set_reason(v1::REASON_TOO_LATE);
  late.mutable_refusal()->set_stamp_ms(100 * kClusterMs);
  FirstReply(late);
  ASSERT_EQ(Connect("last-write-wins", {node.address()}).Delete("cart").status(), absl::OkStatus());
  const v1::DeleteRequest second = Requests().requests(1).delete_();
  EXPECT_FALSE(second.retry());
  EXPECT_GT(second.timestamp_limit_ms(), 100 * kClusterMs);
}

TEST_F(WriteFailover, ADeleteWithAContextIsRetriedWhereSiblingsAreKept) {
  EXPECT_EQ(Connect("siblings", {node.address()}).Delete("cart", {.context = "seen"}).status(),
            absl::OkStatus());
}

TEST_F(WriteFailover, APlainDeleteIsRetriedAboveTheLimitOfItsFirstAttempt) {
  ASSERT_EQ(Connect("siblings", {node.address()}).Delete("cart").status(), absl::OkStatus());
  const v1::SessionBatch sent = Requests();
  ASSERT_EQ(sent.requests_size(), 2);
  const v1::DeleteRequest& first = sent.requests(0).delete_();
  const v1::DeleteRequest& second = sent.requests(1).delete_();
  EXPECT_TRUE(second.retry());
  EXPECT_EQ(second.write_id(), first.write_id());
  EXPECT_EQ(second.timestamp_floor_ms(), first.timestamp_limit_ms());
}

TEST_F(WriteFailover, ButNotDuringAnUpgrade) {
  orders_writes = false;
  Client client = Connect("last-write-wins", {node.address()});
  EXPECT_EQ(client.Delete("cart", {.context = "seen"}).status().code(), absl::StatusCode::kUnknown);
}

TEST_F(WriteFailover, APutThatAForwardingNodeHasLostIsRetried) {
  v1::SessionReply lost;
  lost.set_code(grpc::StatusCode::UNKNOWN);
  FirstReply(lost);
  ASSERT_EQ(Connect("siblings", {node.address()}).Put("cart", "milk").status(), absl::OkStatus());
  EXPECT_TRUE(Requests().requests(1).put().retry());
}

// The attempt's timeout is 20 minutes, and keepalives would end the connection after half a minute.
TEST_F(WriteFailover, ACallLeavesAHungNodeEarly) {
  LoopbackRelay hung(node.address());
  Client client = Connect("linearizable", {hung.address(), node.address()});
  ASSERT_EQ(client.Put("cart", "milk").status(), absl::OkStatus());  // This uses up the first request.
  client = Connect("linearizable", {hung.address(), node.address()});
  ASSERT_EQ(client.Put("cart", "milk").status(), absl::OkStatus());
  hung.SetPaused(true);
  auto deleted = client.StartDelete("cart");
  ASSERT_EQ(deleted.wait_for(15s), std::future_status::ready);
  EXPECT_EQ(deleted.get().status(), absl::OkStatus());
  EXPECT_TRUE(Requests().requests().rbegin()->delete_().retry());
}

}  // namespace
}  // namespace gyre
