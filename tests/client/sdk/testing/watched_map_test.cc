// A WatchedMap through expiry, outages and its limit.
#include "gyre/watched_map.h"

#include <atomic>
#include <gtest/gtest.h>
#include <thread>

#include "client/sdk/collections/key_copy.h"
#include "gyre/mocks/mock_connection.h"
#include "gyre/testing/in_memory.h"

namespace {

using namespace std::chrono_literals;

struct WatchedMaps : testing::Test {
  using Values = std::map<std::string, std::string>;
  using Code = absl::StatusCode;

  // Waits for that status, while the cluster's time runs fast. Returns the values of that moment.
  Values When(const gyre::WatchedMap& map, Code code) {
    for (int i = 0; i < 6000; ++i) {
      const gyre::WatchedMap::Contents now = map.Snapshot();
      if (now.status.code() == code) return now.values;
      cluster.Advance(500ms);
      map.WaitForChange(now.revision, 10ms).IgnoreError();
    }
    ADD_FAILURE() << "the status stays " << map.status();
    return {};
  }
  void Put(const std::string& key, const std::string& value, const gyre::PutOptions& options = {}) {
    ASSERT_TRUE(client.Put(key, value, options).ok());
  }

  gyre::testing::InMemory cluster;
  gyre::Client client = cluster.Connect();
};

TEST_F(WatchedMaps, EachSiblingExpiresOnTime) {
  const std::string absent = client.Get("colour")->context;
  Put("colour", "blue", {.context = absent, .ttl = 2s});
  Put("colour", "red", {.context = absent, .ttl = 1s});
  const gyre::WatchedMap map = gyre::WatchedMap::Open(client).value();
  cluster.Advance(999ms);
  EXPECT_EQ(map.Get("colour"), "red");
  cluster.Advance(1ms);
  EXPECT_EQ(map.Get("colour"), "blue");
  const uint64_t revision = map.Snapshot().revision;
  EXPECT_EQ(map.WaitForChange(revision, 1ms).code(), Code::kDeadlineExceeded);
  auto changed = std::async(std::launch::async, [&] { return map.WaitForChange(revision, 60s); });
  cluster.Advance(1s);
  EXPECT_TRUE(changed.get().ok());
  EXPECT_EQ(map.Snapshot().values, Values());
}

TEST_F(WatchedMaps, InAnOutageItKeepsItsValuesAndSaysSo) {
  Put("colour", "blue");
  Put("offer", "tea", {.ttl = 1s});
  const gyre::WatchedMap map = gyre::WatchedMap::Open(client).value();
  cluster.Fail(gyre::testing::Fault::kUnreachable);
  cluster.Advance(1s);
  EXPECT_EQ(When(map, Code::kUnavailable), (Values{{"colour", "blue"}}));
  EXPECT_THAT(std::string(map.Freshness().message()), testing::StartsWith("the watch may be late: "));
  cluster.Mend();
  EXPECT_EQ(When(map, Code::kOk), (Values{{"colour", "blue"}}));
}

TEST_F(WatchedMaps, ItIsUpToDateAgainOnlyWithTheMissedChanges) {
  Put("colour", "blue");
  const gyre::WatchedMap map = gyre::WatchedMap::Open(client).value();
  cluster.Fail(gyre::testing::Fault::kUnreachable, cluster.kAlways, [](const gyre::Request& request) {
    return !std::holds_alternative<gyre::PutRequest>(request);
  });
  Put("colour", "red");
  EXPECT_EQ(When(map, Code::kUnavailable), (Values{{"colour", "blue"}}));
  EXPECT_EQ(gyre::WatchedMap::Open(client, {.timeout = 50ms}).status().code(), Code::kDeadlineExceeded);
  cluster.Mend();
  EXPECT_EQ(When(map, Code::kOk), (Values{{"colour", "red"}}));
}

TEST_F(WatchedMaps, BeyondItsLimitItWaitsUntilTheKeysFitAgain) {
  Put("a", "1");
  const gyre::WatchedMap map = gyre::WatchedMap::Open(client, {.bytes_max = 258}).value();
  Put("b", "2");
  EXPECT_FALSE(When(map, Code::kResourceExhausted).empty());
  EXPECT_EQ(gyre::WatchedMap::Open(client, {.bytes_max = 515}).status().code(), Code::kResourceExhausted);
  ASSERT_TRUE(client.Delete("a").ok());
  EXPECT_EQ(When(map, Code::kOk), (Values{{"b", "2"}}));
}

TEST_F(WatchedMaps, ManyThreadsReadWhileItChanges) {
  const gyre::WatchedMap map = gyre::WatchedMap::Open(client).value();
  std::vector<std::jthread> readers(4);
  for (std::jthread& reader : readers) {
    reader = std::jthread([map] {
      for (auto now = map.Snapshot(); map.Get("count") != "500"; now = map.Snapshot())
        ASSERT_TRUE(map.WaitForChange(now.revision, 60s).ok());
    });
  }
  for (int i = 1; i <= 500; ++i) Put("count", std::to_string(i));
}

TEST_F(WatchedMaps, AWaitCanBeStoppedAndIsRefusedInACallback) {
  const gyre::WatchedMap map = gyre::WatchedMap::Open(client).value();
  const std::jthread waiter([&](const std::stop_token& stop) {
    EXPECT_EQ(map.WaitForChange(UINT64_MAX, std::chrono::milliseconds::max(), stop).code(), Code::kCancelled);
  });
  gyre::Client::Together([&] {
    EXPECT_TRUE(map.status().ok());
    EXPECT_EQ(map.WaitForChange(0, 1s).code(), Code::kFailedPrecondition);
    EXPECT_EQ(gyre::WatchedMap::Open(client).status().code(), Code::kFailedPrecondition);
  });
}

TEST_F(WatchedMaps, WhatAWrongClockMadeItDropComesBack) {
  // One node with one key, which never changes. This machine's clock is decades ahead of the node's.
  struct Node : testing::NiceMock<gyre::mocks::MockConnection> {
    gyre::TimePoint Now() override { return std::chrono::steady_clock::now(); }
    void RunAt(gyre::TimePoint, std::function<void(gyre::Wake)>) override {}
    uint64_t NodeTimeAt(gyre::TimePoint) override { return time_ms; }
    void AskChanges(const gyre::ChangesRequest& request,
                    const std::function<void(absl::StatusOr<gyre::ChangesReply>)>& done) override {
      if (request.wait.count() > 0) return;
      done(gyre::ChangesReply{.position = "end",
                              .at_end = true,
                              .sources = {{.version = 1, .placement = 1, .replicas = 1, .nodes = {1}}}});
    }
    std::atomic<uint64_t> time_ms = 1000;
  };
  const auto node = std::make_shared<Node>();
  ON_CALL(*node, Send)
      .WillByDefault(gyre::mocks::Answer(gyre::ScanPage{{{"offer", {{"tea", "dot", 60'000}}}}}));
  const gyre::WatchedMap map = gyre::WatchedMap::Open({node, {}}).value();
  EXPECT_EQ(map.Get("offer"), "tea");
  node->time_ms = 60'000;
  EXPECT_EQ(map.Get("offer"), std::nullopt);
  node->time_ms = 2000;
  EXPECT_EQ(map.status().code(), Code::kUnavailable);
  EXPECT_EQ(When(map, Code::kOk), (Values{{"offer", "tea"}}));
}

TEST_F(WatchedMaps, OldKeysStayUntilAListingEndsAndAreBounded) {
  gyre::KeyCopy copy(/*bytes_max=*/600);
  ASSERT_TRUE(copy.Set("a", {{"1"}}));
  ASSERT_TRUE(copy.Set("b", {{"1", "", /*expires_at_ms=*/5}}));
  copy.BeginListing();
  ASSERT_TRUE(copy.Set("b", {{"2"}}));
  copy.DropExpired(5);
  EXPECT_EQ(copy.All(), (Values{{"a", "1"}, {"b", "2"}}));
  copy.EndListing();
  EXPECT_EQ(copy.All(), (Values{{"b", "2"}}));
  for (int i = 0; i < 10; ++i) {
    copy.BeginListing();
    ASSERT_TRUE(copy.Set(std::to_string(i), {{"1"}}));
    EXPECT_LE(copy.All().size(), 3u);
  }
}

}  // namespace
