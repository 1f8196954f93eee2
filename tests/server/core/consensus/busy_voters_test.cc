// A round outlasts voters whose queues are full, but not voters whose disks fail.
#include <gtest/gtest.h>

#include "tests/server/core/driven_node.h"

namespace gyre {
namespace {

struct BusyVoters : NodeTest {
  // Starts a delete, and lets B and C refuse up to ten of its rounds. Returns how many they refused.
  int RoundsRefusedWith(const peer::Vote& refusal) {
    const auto view = ThreeNodes({{.name = "locks", .n = 3, .conflict = ConflictRule::kLinearizable}});
    Restart(std::nullopt, view);
    Answer(kB, 1, peer::Heartbeat{.clock = {.wall_ms = kWallMs}});
    std::string key = "k";
    while (ReplicaSet::Of(*view, *view->Keyspace("locks"), TokenOf(key))[0] != kA) key += 'k';
    Call(DeleteCall{.keyspace = "locks", .key = key}, Seconds(10));
    int refusals = 0;
    for (int tick = 0; tick < 200 && refusals < 20 && out.replies.empty(); ++tick) {
      for (const Outbox::Send& send : Sent()) {
        if (!std::holds_alternative<peer::Propose>(send.message.body)) continue;
        Answer(send.to, send.message.op, refusal);
        ++refusals;
      }
      TickAfter(Millis(10));
    }
    return refusals / 2;
  }
};

TEST_F(BusyVoters, AreAskedAgain) {
  EXPECT_EQ(RoundsRefusedWith({.result = peer::VoteResult::kBusy}), 10);
  EXPECT_TRUE(out.replies.empty());
}

TEST_F(BusyVoters, FailingDisksEndTheCallAfterThreeRounds) {
  EXPECT_EQ(RoundsRefusedWith(peer::Vote::Of(absl::StatusCode::kDataLoss)), 3);
  EXPECT_EQ(Reply().status.code(), absl::StatusCode::kUnavailable);
}

}  // namespace
}  // namespace gyre
