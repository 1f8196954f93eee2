// Sets and maps when calls fail or race. The SDK's contract has their ordinary results.
#include "gyre/collections.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "gyre/mocks/mock_connection.h"
#include "gyre/testing/in_memory.h"

namespace {

using namespace std::chrono_literals;

struct Collections : testing::Test {
  using Fault = gyre::testing::Fault;
  struct Deletes : gyre::Observer {
    void OnCall(const gyre::CallEvent& event) override {
      if (event.kind == "delete") ++ended;
    }
    int ended = 0;
  };
  // Each call of its client is answered by an expectation on Send.
  struct Scripted : testing::NiceMock<gyre::mocks::MockConnection> {
    void AskRules(gyre::PeerId peer, const std::string& keyspace,
                  const std::function<void(absl::StatusOr<gyre::KeyspaceRules>)>& done) override {
      if (peer == 0) done(gyre::KeyspaceRules{.name = keyspace, .partition_until = "/"});
      if (peer == 1) done(absl::UnavailableError("it is down"));
    }
  };

  Collections() { EXPECT_TRUE(cluster.CreateKeyspace({.name = "shop", .partition_until = "/"}).ok()); }
  static bool IsDelete(const gyre::Request& request) {
    return std::holds_alternative<gyre::DeleteRequest>(request);
  }

  gyre::testing::InMemory cluster;
  std::shared_ptr<Deletes> deletes = std::make_shared<Deletes>();
  gyre::Client client = cluster.Connect({.keyspace = "shop", .observer = deletes});
  std::shared_ptr<Scripted> scripted = std::make_shared<Scripted>();
};

TEST_F(Collections, ALostDeleteIsSentAgainTwice) {
  gyre::Sets carts = gyre::Sets::Open(client).value();
  ASSERT_TRUE(carts.Add("cart", "milk").ok());
  cluster.Fail(Fault::kRequestLost, 5, IsDelete);
  EXPECT_TRUE(gyre::OutcomeUnknown(carts.Remove("cart", "milk")));
  EXPECT_EQ(deletes->ended, 3);
  EXPECT_TRUE(carts.Remove("cart", "milk").ok());
  EXPECT_FALSE(carts.Contains("cart", "milk").value());
}

TEST_F(Collections, ARepeatedDeleteSparesALaterAdd) {
  struct AddsAfterLoss : gyre::Observer {
    explicit AddsAfterLoss(gyre::Client other) : laptop(std::move(other)) {}
    void OnCall(const gyre::CallEvent& event) override {
      if (event.kind == "delete" && !std::exchange(added, true)) laptop.StartPut("cart/milk", "");
    }
    gyre::Client laptop;
    bool added = false;
  };
  gyre::Sets phone = gyre::Sets::Open(cluster.Connect({.keyspace = "shop",
                                                       .observer = std::make_shared<AddsAfterLoss>(client)}))
                         .value();
  ASSERT_TRUE(phone.Add("cart", "milk").ok());
  cluster.Fail(Fault::kAnswerLost, 1, IsDelete);
  EXPECT_TRUE(phone.Remove("cart", "milk").ok());
  EXPECT_TRUE(phone.Contains("cart", "milk").value());
}

TEST_F(Collections, ARefusedRepeatLeavesTheOutcomeUnknown) {
  EXPECT_CALL(*scripted, Send)
      .WillOnce(gyre::mocks::Answer(gyre::GetResult{}))
      .WillOnce(gyre::mocks::Fail(gyre::Fate::kLost, absl::UnavailableError("broken")))
      .WillOnce(gyre::mocks::Fail(gyre::Fate::kAnswered, absl::ResourceExhaustedError("busy")));
  EXPECT_TRUE(gyre::OutcomeUnknown(gyre::Sets::Open({scripted, {}})->Remove("cart", "milk")));
}

TEST_F(Collections, OpenAsksAnotherNodeAndKeepsItsTimeout) {
  EXPECT_CALL(*scripted, Pick)
      .WillOnce(testing::Return(1))
      .WillOnce(testing::Return(0))
      .WillRepeatedly(testing::Return(2));  // It never answers.
  EXPECT_CALL(*scripted, RunAt).WillOnce(testing::Return()).WillRepeatedly(testing::DoDefault());
  EXPECT_TRUE(gyre::Sets::Open({scripted, {}}).ok());
  EXPECT_TRUE(absl::IsDeadlineExceeded(gyre::Sets::Open({scripted, {}}).status()));
  cluster.Fail(Fault::kUnreachable);
  EXPECT_TRUE(absl::IsUnavailable(gyre::Sets::Open(client).status()));
}

TEST_F(Collections, PartitionsAloneAreNotEnough) {
  using enum gyre::testing::InMemory::Conflict;
  ASSERT_TRUE(cluster.CreateKeyspace({"latest", kLastWriteWins, 0s, "/"}).ok());
  ASSERT_TRUE(cluster.CreateKeyspace({"colon", kSiblings, 0s, ":"}).ok());
  for (const char* keyspace : {"latest", "colon"})
    EXPECT_TRUE(absl::IsInvalidArgument(gyre::Maps::Open(client, {keyspace}).status()));
}

TEST_F(Collections, EachCallHasTheOptions) {
  const auto all = gyre::Replicas::All();
  const auto one = gyre::Replicas::One();
  gyre::Sets carts = gyre::Sets::Open(cluster.Connect(), {"shop", all, one, /*strict=*/true}).value();
  int calls = 0;
  const auto check = [&](const auto& request) {
    ++calls;
    if constexpr (requires { request.w; })
      return request.w == one && request.strict;
    else if constexpr (requires { request.strict; })
      return request.r == all && request.strict;
    else
      return request.r == all;
  };
  cluster.Fail(Fault::kUnreachable, cluster.kAlways,
               [&](const gyre::Request& each) { return !std::visit(check, each); });
  EXPECT_TRUE(carts.Remove("cart", "milk").ok() && carts.Add("cart", "milk").ok() &&
              carts.Clear("cart").ok());
  EXPECT_EQ(calls, 5);
}

TEST_F(Collections, AMemberExpiresAfterItsLastAdd) {
  gyre::Sets carts = gyre::Sets::Open(client, {.ttl = 60s}).value();
  ASSERT_TRUE(carts.Add("cart", "milk").ok() && carts.Add("cart", "tea").ok());
  cluster.Advance(30s);
  ASSERT_TRUE(carts.Add("cart", "tea").ok());
  cluster.Advance(30s);
  EXPECT_THAT(carts.Members("cart").value(), testing::ElementsAre("tea"));
}

}  // namespace
