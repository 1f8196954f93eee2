// Calls on a linearizable key while its first replica is silent, and the failure detector still shows it up.
#include <gtest/gtest.h>

#include "tests/sim/hangs/hang_scene.h"

namespace gyre::sim {
namespace {

struct CounterScene : HangScene {
  explicit CounterScene(uint64_t seed) : HangScene(seed, ConflictRule::kLinearizable) {}

  PutCall NewAdd() {
    return {.keyspace = kKeyspace,
            .key = kKey,
            .write_id = {random.Next(), random.Next()},
            .delta = 1,
            .stamp_ms = NowMs()};
  }
  // Any node forwards it, even if the key is quiet.
  PutCall NewRetry() {
    PutCall add = NewAdd();
    add.retry = true;
    return add;
  }
  absl::Status Within(Duration patience, Call call, size_t node, Duration timeout = Millis(300)) {
    const std::optional<CallResult> result = Try(node, std::move(call), patience, timeout);
    return result ? result->status : absl::DeadlineExceededError("no reply");
  }
  std::string Count() {
    const CallResult read = cluster.Ask(AnyOther(), GetCall{.keyspace = kKeyspace, .key = kKey});
    return read.status.ok() ? std::get<GetResult>(read.result).values.at(0).value : read.status.ToString();
  }
  void CountOtherProposers() {
    cluster.on_frame = [this](size_t from, size_t, const std::vector<Message>& batch) {
      for (const Message& each : batch)
        other_proposals += from != first && std::holds_alternative<peer::Propose>(each.body) ? 1 : 0;
      return true;
    };
  }

  int other_proposals = 0;
};

// A pause can begin at any stage of an add, and the paused node carries on with that add later.
TEST(SilentReplica, AnotherCoordinatesAndEachAddCountsOnce) {
  for (uint64_t seed = 1; seed <= 100; ++seed) {
    SCOPED_TRACE(seed);
    CounterScene scene(seed);
    for (int pause = 0; pause < 4; ++pause) {
      const Instant end = scene.world.now() + scene.random.Between(Millis(20), Seconds(2));
      scene.world.In(scene.random.Between(Duration(0), Millis(8)),
                     [&scene, end] { scene.cluster.node(scene.first).PauseUntil(end); });
      for (int add = 0; add < 5; ++add) {
        ASSERT_EQ(scene.Within(Millis(100), scene.NewAdd(), scene.AnyOther()), absl::OkStatus());
        ASSERT_EQ(scene.Within(Millis(100), GetCall{.keyspace = "shop", .key = "cart"}, scene.AnyOther()),
                  absl::OkStatus());
      }
      scene.cluster.Run(Seconds(3));
    }
    EXPECT_EQ(scene.Count(), "20");
    scene.CountOtherProposers();
    EXPECT_EQ(scene.Within(Millis(100), scene.NewRetry(), scene.AnyOther()), absl::OkStatus());
    EXPECT_EQ(scene.other_proposals, 0) << "the first replica coordinates again";
  }
}

TEST(SilentReplica, ANodeThatHasForwardedNothingNoticesTheMissingHeartbeats) {
  CounterScene scene(2);
  scene.cluster.node(scene.first).PauseUntil(scene.world.now() + Seconds(60));
  scene.cluster.Run(Seconds(2));
  const PutCall put = {.keyspace = scene.kKeyspace, .key = scene.kKey, .value = "milk"};
  for (const size_t other : {(scene.first + 1) % 3, (scene.first + 2) % 3})
    EXPECT_EQ(scene.Within(Millis(100), put, other), absl::OkStatus());
}

TEST(SilentReplica, SlowDisksAreNoSilence) {
  CounterScene scene(2);
  for (size_t i = 0; i < scene.cluster.size(); ++i) scene.cluster.node(i).SetCommitMax(Millis(300));
  scene.CountOtherProposers();
  for (int add = 0; add < 50; ++add)
    ASSERT_EQ(scene.Within(Seconds(5), scene.NewRetry(), scene.AnyOther(), Seconds(5)), absl::OkStatus());
  EXPECT_EQ(scene.other_proposals, 0);
}

// A renewal can wait for two syncs. If the lease ran out meanwhile, one slow disk would hold up writes.
TEST(SilentReplica, ACoordinatorThatWritesKeepsMostOfItsClocksLease) {
  HangScene scene(2, ConflictRule::kSiblings);
  for (int put = 0; put < 200; ++put) {
    ASSERT_EQ(scene.cluster.Ask(0, PutCall{.keyspace = "shop", .key = "cart"}).status, absl::OkStatus());
    scene.cluster.Run(Millis(20));
    ActorClock copy = scene.cluster.core(0).replica().clock();
    ASSERT_TRUE(copy.Mint(scene.cluster.node(0).Time().wall_ms + 650, Timestamp(), 0)) << put;
  }
}

TEST(SilentReplica, AWriteWithoutAnIdFailsOverAndCountsOnce) {
  CounterScene scene(2);
  ASSERT_EQ(scene.Within(Millis(20), scene.NewAdd(), scene.first), absl::OkStatus());  // Others now forward.
  scene.cluster.node(scene.first).PauseUntil(scene.world.now() + Millis(200));
  const PutCall add = {.keyspace = "shop", .key = "cart", .delta = 1};
  EXPECT_EQ(scene.Within(Millis(100), add, scene.AnyOther()), absl::OkStatus());
  scene.cluster.Run(Seconds(1));
  EXPECT_EQ(scene.Count(), "2");
}

// After a pause, a node deducts it from the timeout of each forwarded write (server/entry/entry.h).
TEST(SilentReplica, AWriteThatTheFirstReplicaDoesNotStartGoesToTheNext) {
  CounterScene scene(2);
  scene.cluster.on_frame = [&](size_t from, size_t to, const std::vector<Message>& batch) {
    for (Message message : batch) {
      auto* const forward = std::get_if<peer::Forward>(&message.body);
      if (forward == nullptr || to != scene.first || !std::holds_alternative<PutCall>(forward->call))
        continue;
      forward->timeout -= Millis(500);
      scene.cluster.node(to).Push(
          FromPeer{scene.cluster.node(from).id(), scene.cluster.core(from).mark(), std::move(message)});
      return false;
    }
    return true;
  };
  EXPECT_EQ(scene.Within(Millis(100), scene.NewRetry(), scene.AnyOther()), absl::OkStatus());
  EXPECT_EQ(scene.Count(), "1");
}

// The forwarding node's stamp is refused, because retries with stamps from the future were forgotten.
TEST(SilentReplica, AWriteWithoutAStampPassesWhereAStampWouldNot) {
  CounterScene scene(2);
  for (uint64_t i = 0; i < 70; ++i) {
    PutCall retry = scene.NewRetry();
    retry.stamp_ms += 450;
    ASSERT_EQ(scene.Within(Millis(100), retry, scene.first), absl::OkStatus());
  }
  ASSERT_EQ(scene.Within(Millis(100), scene.NewAdd(), scene.AnyOther()).code(),
            absl::StatusCode::kUnavailable);
  const PutCall add = {.keyspace = "shop", .key = "cart", .delta = 1};
  EXPECT_EQ(scene.Within(Millis(100), add, scene.AnyOther()), absl::OkStatus());
  EXPECT_EQ(scene.Count(), "71");
}

TEST(SilentReplica, IfTheSecondAttemptFailsTheOutcomeIsUnknown) {
  CounterScene scene(2);
  const size_t node = scene.AnyOther();
  // The first replica decides the add with the third node, while `node` hears from nobody.
  scene.cluster.loses = [node](size_t, size_t to, const Message&) { return to == node; };
  EXPECT_EQ(scene.Within(Seconds(1), scene.NewAdd(), node).code(), absl::StatusCode::kUnknown);
  scene.cluster.loses = nullptr;
  EXPECT_EQ(scene.Count(), "1");
}

TEST(SilentReplica, OrdinaryWritesAreForwardedToAnotherReplica) {
  HangScene scene(1, ConflictRule::kSiblings);
  scene.cluster.node(scene.first).PauseUntil(scene.world.now() + Seconds(5));
  const auto failures = [&] {
    int failed = 0;
    for (size_t node = 0; node < scene.cluster.size(); ++node) {
      if (node == scene.first) continue;
      const auto result =
          scene.Try(node, PutCall{.keyspace = "shop", .key = "cart"}, Seconds(1), Millis(300));
      failed += result && result->status.ok() ? 0 : 1;
    }
    return failed;
  };
  EXPECT_EQ(failures(), 2) << "one at each node that is no replica";
  EXPECT_EQ(failures(), 0);
}

TEST(SilentReplica, APutWithALimitIsReturnedForItsRetryBeforeThatLimit) {
  HangScene scene(1, ConflictRule::kLastWriteWins);
  scene.cluster.node(scene.first).PauseUntil(scene.world.now() + Seconds(5));
  int retries = 0;
  for (size_t node = 0; node < scene.cluster.size(); ++node) {
    if (node == scene.first) continue;
    PutCall put = {
        .keyspace = "shop", .key = "cart", .write_id = {1, node}, .timestamp_limit_ms = scene.NowMs() + 250};
    const CallResult silence = {.status = absl::DeadlineExceededError("no reply")};
    const absl::Status status = scene.Try(node, put, Millis(130), Millis(300)).value_or(silence).status;
    if (status.ok()) continue;
    EXPECT_EQ(status.code(), absl::StatusCode::kUnknown);
    EXPECT_LT(scene.NowMs(), put.timestamp_limit_ms);
    put.retry = true;
    put.timestamp_floor_ms = std::exchange(put.timestamp_limit_ms, 0);
    EXPECT_EQ(scene.Try(node, put, Millis(50), Millis(170)).value_or(silence).status, absl::OkStatus());
    ++retries;
  }
  EXPECT_EQ(retries, 2);
}

}  // namespace
}  // namespace gyre::sim
