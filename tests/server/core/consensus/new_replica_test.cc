// When a node that a rebalance makes a replica may begin its first round.
#include <gtest/gtest.h>

#include "tests/server/core/driven_node.h"

namespace gyre {
namespace {

using NewReplica = NodeTest;

TEST_F(NewReplica, ItAsksForNoPromiseBeforeAMajorityOfTheOldOnesHasAcked) {
  Layout next = ThreeNodes({{.name = "locks", .n = 2, .conflict = ConflictRule::kLinearizable}})->layout;
  Layout before = next;
  std::erase_if(before.members, [](const Member& member) { return member.id == kA; });
  next.fence = ++next.epoch;
  Layouts layouts = {
      .view = *MakeView(next), .other = *MakeView(before), .reads_other = true, .acked = {kA, kB}};
  Step(NewLayouts{layouts});
  Step(FromPeer{kB, layouts.mark(), {1, peer::Heartbeat{.clock = {.wall_ms = kWallMs}}}});
  std::string key = "k";
  while (ReplicaSet::Of(*layouts.view, *layouts.view->Keyspace("locks"), TokenOf(key))[0] != kA) key += 'k';
  const auto proposes = [&] {
    TickAfter(Millis(100));
    return std::ranges::any_of(Sent(), [](const Outbox::Send& send) {
      return std::holds_alternative<peer::Propose>(send.message.body);
    });
  };

  Call(PutCall{.keyspace = "locks", .key = key, .value = "v"});
  EXPECT_FALSE(proposes());
  layouts.acked.push_back(kC);
  Step(NewLayouts{layouts});
  EXPECT_TRUE(proposes());
}

}  // namespace
}  // namespace gyre
