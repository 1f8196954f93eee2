// The client beside a node that answers, but with errors.
#include <absl/synchronization/mutex.h>
#include <absl/synchronization/notification.h>
#include <deque>
#include <gtest/gtest.h>

#include "client/sdk/transport/failover/client_statistics.h"
#include "gyre/client.h"
#include "tests/client/sdk/fake_kv.h"

namespace gyre {
namespace {

using namespace std::chrono_literals;

// Each of the three nodes holds every key. The tests name the nodes by the order in which they first got a
// write, so the client prefers node 0.
struct SickNode : testing::Test {
  static v1::SessionReply Error(grpc::StatusCode code, v1::Reason reason = v1::REASON_UNTOLD) {
    v1::SessionReply reply;
    reply.set_code(code);
    reply.set_reason(reason);
    return reply;
  }
  static v1::SessionReply Full() { return Error(grpc::RESOURCE_EXHAUSTED, v1::REASON_DISK_FULL); }
  static v1::SessionReply NoQuorum(v1::Reason reason = v1::REASON_UNTOLD) {
    v1::SessionReply reply = Error(grpc::UNKNOWN, reason);
    reply.mutable_acknowledgements()->set_got(1);
    reply.mutable_acknowledgements()->set_needed(2);
    return reply;
  }

  Client Connect(const std::string& conflict = "siblings") {
    v1::Topology topology;
    topology.set_cluster_id(1);
    topology.set_layout_epoch(1);
    topology.set_now_ms(1'000'000);
    v1::Keyspace& keyspace = *topology.add_keyspaces();
    keyspace.set_name("default");
    keyspace.set_n(3);
    keyspace.set_conflict(conflict);
    for (size_t i = 0; i < 3; ++i) {
      nodes.emplace_back([this, i](const v1::SessionBatch& batch, v1::SessionReplies& replies) {
        for (const v1::SessionRequest& request : batch.requests())
          *replies.add_replies() = Answer(i, request);
        return true;
      });
      AddNode(topology, "000000000000000" + std::to_string(i + 1), nodes.back().address(), i);
    }
    for (FakeKv& node : nodes) node.SetTopology(topology);
    Client client = *Client::Connect(
        {.endpoints = {nodes[0].address()}, .timeout = 1h, .connect_timeout = 1min, .observer = observer});
    EXPECT_EQ(client.RulesOf("default").status(), absl::OkStatus());  // It learns the members.
    return client;
  }

  v1::SessionReply Answer(size_t node, const v1::SessionRequest& request) {
    const absl::MutexLock lock(&mutex);
    if (std::ranges::count(order, node) == 0) order.push_back(node);
    const auto place = static_cast<size_t>(std::ranges::find(order, node) - order.begin());
    asked += std::to_string(place);
    last = request;
    v1::SessionReply reply = place < errors.size() ? errors[place] : v1::SessionReply();
    reply.set_id(request.id());
    if (reply.code() == 0 && request.has_put()) reply.mutable_put();
    if (reply.code() == 0 && request.has_delete_()) reply.mutable_delete_();
    return reply;
  }
  // The nodes after those in `replies` succeed.
  void AnswerWith(std::vector<v1::SessionReply> replies) {
    const absl::MutexLock lock(&mutex);
    errors = std::move(replies);
  }
  // The nodes that were asked since the last call, a digit each.
  std::string Asked() {
    const absl::MutexLock lock(&mutex);
    return std::exchange(asked, "");
  }
  v1::PutRequest LastPut() {
    const absl::MutexLock lock(&mutex);
    return last.put();
  }

  std::shared_ptr<Observer> observer;
  absl::Mutex mutex;
  std::vector<size_t> order;
  std::vector<v1::SessionReply> errors;
  std::string asked;
  v1::SessionRequest last;
  std::deque<FakeKv> nodes;
};

// A delete is never a trial, so its route does not depend on the time.
TEST_F(SickNode, APutGetsPastAFullDiskAndLaterWritesAvoidIt) {
  Client client = Connect();
  AnswerWith({Full()});
  EXPECT_EQ(client.Put("cart", "milk").status(), absl::OkStatus());
  EXPECT_EQ(Asked(), "01");
  EXPECT_FALSE(LastPut().retry());
  EXPECT_EQ(client.Delete("cart").status(), absl::OkStatus());
  EXPECT_EQ(Asked(), "1");
}

TEST_F(SickNode, TheObserverLearnsWhichNodeIsAvoidedAndWhy) {
  struct FirstEvent : Observer {
    void OnNode(const NodeEvent& event) override {
      if (told.HasBeenNotified()) return;
      text = std::string(event.node) + " " + std::string(event.avoided_for);
      told.Notify();
    }
    std::string text;
    absl::Notification told;
  };
  const auto first = std::make_shared<FirstEvent>();
  observer = first;
  Client client = Connect();
  AnswerWith({Full()});
  ASSERT_EQ(client.Put("cart", "milk").status(), absl::OkStatus());
  ASSERT_TRUE(first->told.WaitForNotificationWithTimeout(absl::Minutes(1)));
  const absl::MutexLock lock(&mutex);
  EXPECT_EQ(first->text, nodes[order[0]].address() + " failing");
}

TEST_F(SickNode, ANodeThatHasRecoveredGetsItsCallsBack) {
  Client client = Connect();
  AnswerWith({Full()});
  ASSERT_EQ(client.Put("cart", "milk").status(), absl::OkStatus());
  AnswerWith({});
  const auto give_up = std::chrono::steady_clock::now() + 1min;
  while (Asked() != "0" && std::chrono::steady_clock::now() < give_up)
    ASSERT_EQ(client.Put("cart", "milk").status(), absl::OkStatus());
  EXPECT_EQ(client.Delete("cart").status(), absl::OkStatus());
  EXPECT_EQ(Asked(), "0");
}

TEST_F(SickNode, IfAllAreFullEachIsAskedOnceUntilOnlyTheReserveOfTheBudgetIsLeft) {
  Client client = Connect();
  AnswerWith({Full(), Full(), Full()});
  EXPECT_EQ(ReasonOf(client.Put("cart", "milk").status()), Reason::kDiskFull);
  EXPECT_EQ(Asked(), "012");
  EXPECT_EQ(client.Put("cart", "milk").status().code(), absl::StatusCode::kResourceExhausted);
  EXPECT_EQ(Asked(), "012") << "no node is to blame";

  constexpr int64_t kPuts = 100;
  for (int i = 2; i < kPuts; ++i) ASSERT_EQ(ReasonOf(client.Put("cart", "milk").status()), Reason::kDiskFull);
  const int64_t attempts = 6 + std::ssize(Asked());
  EXPECT_EQ(attempts - kPuts, FailoverBudget::kInitialFailovers - FailoverBudget::kReservedForHangs +
                                  attempts / FailoverBudget::kAnswersPerFailover);
}

TEST_F(SickNode, APutThatMissedItsQuorumIsRetriedAfterItsFirstAttempt) {
  Client client = Connect("last-write-wins");
  AnswerWith({NoQuorum()});
  EXPECT_EQ(client.Put("cart", "milk").status(), absl::OkStatus());
  EXPECT_EQ(Asked(), "01");
  EXPECT_TRUE(LastPut().retry());
  EXPECT_GT(LastPut().timestamp_floor_ms(), 1'000'000U);
}

TEST_F(SickNode, AnUnknownOutcomeStaysUnknownUnlessARetrySucceeds) {
  Client client = Connect();
  AnswerWith({NoQuorum(), Full(), Full()});
  const absl::Status status = client.Put("cart", "milk").status();
  EXPECT_EQ(Asked(), "012");
  EXPECT_EQ(status.code(), absl::StatusCode::kUnknown);
  EXPECT_EQ(AcknowledgementsOf(status), (Acknowledgements{1, 2}));
}

TEST_F(SickNode, ARetryThatTheReplicasNoLongerRememberIsFinal) {
  Client client = Connect();
  AnswerWith({NoQuorum(), Error(grpc::UNKNOWN)});
  EXPECT_EQ(client.Put("cart", "milk").status().code(), absl::StatusCode::kUnknown);
  EXPECT_EQ(Asked(), "01");
}

TEST_F(SickNode, AnEjectedNodeIsReadmittedWhenItServesARetry) {
  Client client = Connect();
  AnswerWith({Full(), Full()});
  ASSERT_EQ(client.Put("cart", "milk").status(), absl::OkStatus());
  AnswerWith({Full(), {}, Full()});
  ASSERT_EQ(client.Put("cart", "milk").status(), absl::OkStatus());
  Asked();
  EXPECT_EQ(client.Delete("cart").status(), absl::OkStatus());
  EXPECT_EQ(Asked(), "1");
}

TEST_F(SickNode, ADeleteWithoutAContextIsNotRepeatedButTheNextGoesElsewhere) {
  Client client = Connect();
  AnswerWith({NoQuorum()});
  EXPECT_EQ(client.Delete("cart").status().code(), absl::StatusCode::kUnknown);
  EXPECT_EQ(client.Delete("cart").status(), absl::OkStatus());
  EXPECT_EQ(Asked(), "01");
}

TEST_F(SickNode, OverloadAndErrorsAboutTheRequestAreNeitherRetriedNorHeldAgainstTheNode) {
  Client client = Connect();
  for (const v1::SessionReply& error :
       {Error(grpc::RESOURCE_EXHAUSTED), NoQuorum(v1::REASON_REPLICA_EXHAUSTED),
        Error(grpc::PERMISSION_DENIED), Error(grpc::INVALID_ARGUMENT)}) {
    AnswerWith({error});
    EXPECT_EQ(client.Put("cart", "milk").status().raw_code(), static_cast<int>(error.code()));
    EXPECT_EQ(Asked(), "0");
  }
}

}  // namespace
}  // namespace gyre
