// A lone writer puts "old", which succeeds only when it is retried. It then puts "new", or deletes the key.
// The first attempt of "old" turns up afterwards, and must not undo that.
#include <gtest/gtest.h>

#include "storage/format/failure_reason.h"
#include "tests/sim/hangs/hang_scene.h"

namespace gyre::sim {
namespace {

class LoneWriter : private HangScene {
 public:
  LoneWriter(uint64_t seed, ConflictRule rule, bool sets_limits)
      : HangScene(seed, rule, /*skew_ms=*/seed % 3 == 0 ? 1 : NodeLimits().drift_ms * 9 / 10),
        sets_limits_(sets_limits) {}

  bool ReadsItsLastWrite() {
    const Duration delay = random.Between(Seconds(2), random.Chance(0.2) ? Seconds(120) : Seconds(6));
    PutCall old = NewPut("old");
    SendFirstAttempt(old, delay);
    old.retry = true;
    old.timestamp_floor_ms = old.timestamp_limit_ms;
    Finish(old);
    const bool deletes = random.Chance(0.3);
    deletes ? Finish(DeleteCall{.keyspace = kKeyspace, .key = kKey}) : Finish(NewPut("new"));
    cluster.Run(delay + Seconds(15));

    const CallResult read = cluster.Ask(
        AnyOther(), GetCall{.keyspace = kKeyspace, .key = kKey, .r = {{ReplicaCount::How::kAll}}});
    EXPECT_EQ(read.status, absl::OkStatus());
    if (!read.status.ok()) return false;
    const std::vector<ReadValue>& values = std::get<GetResult>(read.result).values;
    return deletes ? values.empty() : values.size() == 1 && values[0].value == "new";
  }

 private:
  static constexpr uint64_t kWindowMs = 100;
  // A paused process starts a call's timeout only when it reads the call.
  static constexpr Duration kNoTimeout = Seconds(600);

  PutCall NewPut(const char* value) {
    return {.keyspace = kKeyspace,
            .key = kKey,
            .value = value,
            .write_id = {random.Next(), random.Next()},
            .stamp_ms = NowMs()};
  }
  uint64_t LimitAfter(uint64_t ms) const { return sets_limits_ ? ms + kWindowMs : 0; }

  void SendFirstAttempt(PutCall& put, Duration delay) {
    put.timestamp_limit_ms = LimitAfter(cluster.node(cluster.AnyNode()).Time().wall_ms);
    const auto send = [this, put, to = random.Chance(0.5) ? first : cluster.AnyNode()] {
      cluster.Send(to, put, [](const CallResult&) {}, kNoTimeout);
    };
    const Instant end = world.now() + delay;
    switch (random.Below(3)) {
      case 0:  // The node hangs before it reads the attempt.
        cluster.node(first).PauseUntil(end);
        send();
        break;
      case 1:  // It applies the attempt, but cannot tell anybody.
        cluster.loses = [this, end](size_t from, size_t to, const Message&) {
          return (from == first || to == first) && world.now() < end;
        };
        send();
        break;
      default:  // The network delays the attempt.
        world.At(end, send);
    }
    cluster.Run(Millis(kWindowMs));
  }

  // At one of the other replicas.
  template <typename Write>
  void Finish(Write write) {
    const View& view = *cluster.core(0).layouts().view;
    const ReplicaSet replicas = ReplicaSet::Of(view, *view.Keyspace(kKeyspace), TokenOf(kKey));
    const size_t node = replicas[random.Chance(0.5) ? 1 : 2].value - 1;
    write.timestamp_limit_ms = LimitAfter(std::max(NowMs(), write.timestamp_limit_ms));
    CallResult result = cluster.Ask(node, write);
    if (result.refusal) {  // The node's clock is ahead of the writer's.
      EXPECT_EQ(FailureReasonOf(result.status), FailureReason::kTooLate);
      write.timestamp_limit_ms = LimitAfter(result.refusal->stamp_ms);
      result = cluster.Ask(node, write);
    }
    EXPECT_EQ(result.status, absl::OkStatus());
    cluster.Run(Millis(10));  // It reaches every replica that responds.
  }

  const bool sets_limits_;
};

std::vector<uint64_t> SeedsThatUndoAWrite(ConflictRule rule, bool sets_limits) {
  std::vector<uint64_t> seeds;
  for (uint64_t seed = 1; seed <= 100; ++seed) {
    SCOPED_TRACE(seed);
    if (!LoneWriter(seed, rule, sets_limits).ReadsItsLastWrite()) seeds.push_back(seed);
  }
  return seeds;
}

// This is what a client of 0.5 sends. It shows that the scenes are dangerous.
TEST(LateAttempt, WithoutALimitItUndoesLaterWrites) {
  EXPECT_GT(SeedsThatUndoAWrite(ConflictRule::kLastWriteWins, /*sets_limits=*/false).size(), 30U);
  EXPECT_GT(SeedsThatUndoAWrite(ConflictRule::kSiblings, /*sets_limits=*/false).size(), 0U);
}

TEST(LateAttempt, WithALimitItNeverDoes) {
  for (const ConflictRule rule : {ConflictRule::kLastWriteWins, ConflictRule::kSiblings})
    EXPECT_EQ(SeedsThatUndoAWrite(rule, /*sets_limits=*/true), std::vector<uint64_t>());
}

TEST(LateAttempt, ALateDeleteChangesNothing) {
  HangScene scene(2, ConflictRule::kLastWriteWins);
  const DeleteCall late = {.keyspace = "shop", .key = "cart", .timestamp_limit_ms = scene.NowMs() + 100};
  scene.cluster.Run(Millis(200));
  ASSERT_EQ(scene.cluster.Ask(0, PutCall{.keyspace = "shop", .key = "cart"}).status, absl::OkStatus());
  EXPECT_EQ(scene.cluster.Ask(1, late).status.code(), absl::StatusCode::kUnavailable);
  const CallResult read = scene.cluster.Ask(1, GetCall{.keyspace = "shop", .key = "cart"});
  EXPECT_EQ(std::get<GetResult>(read.result).values.size(), 1U);
}

TEST(LateAttempt, ARetryIsStampedAboveItsFloor) {
  HangScene scene(2, ConflictRule::kLastWriteWins);
  const PutCall put = {.keyspace = "shop",
                       .key = "cart",
                       .write_id = {1, 1},
                       .retry = true,
                       .timestamp_floor_ms = scene.NowMs() + 300};
  ASSERT_EQ(scene.cluster.Ask(0, put).status, absl::OkStatus());
  const CallResult read = scene.cluster.Ask(1, GetCall{.keyspace = "shop", .key = "cart"});
  EXPECT_EQ((std::get<GetResult>(read.result).values.at(0).dot.counter).millis(), put.timestamp_floor_ms + 1);
}

TEST(LateAttempt, AFloorCannotMoveAKeyIntoTheFuture) {
  HangScene scene(2, ConflictRule::kLastWriteWins);
  for (const uint64_t floor_ms : {scene.NowMs() + 60'000, UINT64_MAX}) {
    const PutCall put = {.keyspace = "shop",
                         .key = "cart",
                         .write_id = {1, floor_ms},
                         .retry = true,
                         .timestamp_floor_ms = floor_ms};
    EXPECT_EQ(scene.cluster.Ask(0, put).status.code(), absl::StatusCode::kUnavailable);
  }
}

}  // namespace
}  // namespace gyre::sim
