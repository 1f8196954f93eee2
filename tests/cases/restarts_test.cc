// A restart leaves no sibling and fails no call.
#include "tests/cases/scripted_cluster.h"

namespace gyre::cases {
namespace {

struct Restarting : testing::Test {
  using Texts = std::vector<std::string>;
  Restarting() { cluster.Run(Seconds(1)); }
  uint64_t NowMs() { return cluster.node(0).Time().wall_ms; }
  // Node 0 misses "second", and no repair brings it.
  void RestartBehind() {
    cluster.Put(0, {.key = "k", .value = "first", .w = kAll});
    cluster.Kill(0);
    cluster.Run(Millis(100));
    cluster.Put(1, {.key = "k", .value = "second"});
    cluster.SetFilter([](size_t, size_t, const Message& message) {
      return std::holds_alternative<peer::Heartbeat>(message.body) || KindOf(message.op) == OpKind::kCall;
    });
    cluster.Start(0);
    cluster.Run(Seconds(2));
    ASSERT_EQ(cluster.OnDisk(0, "k").versions.at(0).value, "first");
  }

  ScriptedCluster cluster;
};

TEST_F(Restarting, ARestartedNodeReplacesWhatItMissed) {
  RestartBehind();
  cluster.Put(0, {.key = "k", .value = "third"});
  EXPECT_EQ(cluster.Values(1, "k"), Texts{"third"});
}

TEST_F(Restarting, APutForOneReplicaNeedsNoPeer) {
  RestartBehind();
  cluster.SetFilter([](size_t, size_t, const Message&) { return false; });
  EXPECT_TRUE(cluster.Ask(0, PutCall{.key = "k", .value = "peers hang", .w = kOne}).status.ok());
  cluster.Part({0});
  cluster.Run(Millis(100));
  EXPECT_TRUE(cluster.Ask(0, PutCall{.key = "k", .value = "peers are down", .w = kOne}).status.ok());
}

TEST_F(Restarting, APeerReleasesANodeWhenItsOwnCallsHaveEnded) {
  cluster.SetDelay([](size_t, size_t to, const Message& message) {
    return to == 0 && std::holds_alternative<peer::StoreRow>(message.body) ? Millis(500) : Millis(1);
  });
  absl::Status put = absl::UnknownError("no answer");
  cluster.AskLater(1, PutCall{.key = "k", .value = "v", .w = kAll},
                   [&](const CallResult& result) { put = result.status; });
  cluster.Run(Millis(10));
  cluster.node(0).Push(AnnounceStop{});
  cluster.Run(Millis(400));
  EXPECT_FALSE(cluster.core(0).restarts().released());
  EXPECT_TRUE(absl::IsUnavailable(cluster.Ask(2, PutCall{.key = "new", .w = kAll}).status));
  cluster.Run(Millis(200));
  EXPECT_TRUE(cluster.core(0).restarts().released());
  EXPECT_EQ(put, absl::OkStatus());
}

TEST_F(Restarting, APeerThatSaysNothingIsNotWaitedForLong) {
  cluster.SetFilter([](size_t from, size_t, const Message&) { return from != 1; });
  cluster.node(0).Push(AnnounceStop{});
  cluster.Run(Restarts::kReleasePatience - Millis(10));
  EXPECT_FALSE(cluster.core(0).restarts().released());
  cluster.Run(Millis(20));
  EXPECT_TRUE(cluster.core(0).restarts().released());
}

TEST_F(Restarting, APeerThatIsStillLinkedLongAfterItsNoticeCountsAsUp) {
  cluster.node(0).Push(AnnounceStop{});
  cluster.Run(Millis(10));
  cluster.SetFilter([](size_t from, size_t, const Message& message) {
    return from != 0 || !std::holds_alternative<peer::Heartbeat>(message.body);
  });
  cluster.Run(Restarts::kStopMax - Seconds(1));
  EXPECT_TRUE(absl::IsUnavailable(cluster.Ask(1, GetCall{.key = "k", .r = kAll}).status));
  cluster.Run(Seconds(1));
  EXPECT_EQ(cluster.Ask(1, GetCall{.key = "k", .r = kAll}).status, absl::OkStatus());
}

// Under last-write-wins, such a timestamp would hide a later put of another coordinator.
TEST_F(Restarting, AQuickRestartGivesNoTimestampFromTheFuture) {
  cluster.Put(0, {.key = "other"});
  cluster.Kill(0);
  cluster.Run(Millis(50));
  cluster.Start(0);
  cluster.Run(Millis(100));
  cluster.Put(0, {.key = "k", .w = kAll});
  EXPECT_LE(cluster.OnDisk(0, "k").versions.at(0).dot.counter.millis(), NowMs());
}

TEST_F(Restarting, APutThatHasWaitedBeyondItsDeadlineIsNotBegun) {
  cluster.Put(0, {.key = "k", .value = "old", .w = kAll});
  const CallResult late = cluster.Ask(0, PutCall{.key = "k", .value = "abandoned"}, Millis(-1));
  EXPECT_EQ(late.status.code(), absl::StatusCode::kUnavailable);
  EXPECT_EQ(cluster.Values(1, "k"), Texts{"old"});
}

}  // namespace
}  // namespace gyre::cases
