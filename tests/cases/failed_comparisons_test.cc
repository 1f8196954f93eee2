// A job pauses after its comparison has failed, however long the attempt took.
//
// Such comparisons go before the rounds of anti-entropy. Without the pause they would starve a refill.
#include <gtest/gtest.h>
#include <optional>
#include <vector>

#include "tests/cases/scripted_cluster.h"

namespace gyre::cases {
namespace {

// Each member has one token, so that comparing all ranges takes only milliseconds.
Layout LayoutWithFewRanges(uint64_t members) {
  Layout layout = FirstLayout({{NodeId{1}, ""}});
  layout.members.clear();
  for (uint64_t id = 1; id <= members; ++id) layout.members.push_back({NodeId{id}, "", 1, {Token{id << 62}}});
  return layout;
}

// Lets the next comparison of the last node fail after more than two seconds, and expects the node to compare
// that range again after `pause`. The last node compares nothing in its own rounds, unless it refills.
void ExpectPauseAfterSlowFailure(ScriptedCluster& cluster, Duration pause) {
  struct Request {
    size_t to;
    OpId op;
    peer::Slice range;
  };
  const size_t node = cluster.size() - 1;
  std::optional<Request> first;
  std::optional<Instant> repeated_at;
  cluster.SetFilter([&](size_t from, size_t to, const Message& message) {
    const auto* const asked = std::get_if<peer::CompareSums>(&message.body);
    if (from != node || asked == nullptr || asked->slices.empty()) return true;
    if (cluster.core(node).replica().refilling()) return true;
    const peer::Slice& range = asked->slices.front();
    if (!first) {
      first = {to, message.op, range};
      return false;
    }
    if (!repeated_at && range.keyspace == first->range.keyspace && range.end == first->range.end)
      repeated_at = cluster.now();
    return true;
  });
  ASSERT_TRUE(cluster.RunUntil([&] { return first.has_value(); }));
  cluster.Run(Millis(2150));
  ASSERT_FALSE(repeated_at.has_value());

  const Instant failed_at = cluster.now();
  const Message refusal = {first->op, peer::CompareSumsReply{.streamed_to = true}};
  cluster.node(node).Push(FromPeer{cluster.node(first->to).id(), cluster.core(first->to).mark(), refusal});
  ASSERT_TRUE(cluster.RunUntil([&] { return repeated_at.has_value(); }, pause + Millis(100)));
  EXPECT_GE((*repeated_at - failed_at).count(), pause.count());
  cluster.SetFilter(nullptr);
}

TEST(FailedComparison, PausesANodeThatGivesRowsAway) {
  ScriptedCluster cluster({.nodes = 2, .layout = LayoutWithFewRanges(2)});
  cluster.Put(0, {.key = "cart", .value = "milk", .w = kAll});
  cluster.BeginMove(LayoutWithFewRanges(1));
  ASSERT_TRUE(cluster.RunUntil([&] { return !cluster.moving(); }));
  ASSERT_NO_FATAL_FAILURE(ExpectPauseAfterSlowFailure(cluster, Seconds(1)));
  ASSERT_TRUE(cluster.RunUntilMoved());
  EXPECT_EQ(cluster.RowsOnDisk(1), 0U);
}

TEST(FailedComparison, PausesARebalance) {
  ScriptedCluster cluster({.nodes = 2, .layout = LayoutWithFewRanges(2)});
  Layout next = cluster.view().layout;
  next.members.erase(next.members.begin());
  cluster.BeginMove(next);
  ASSERT_NO_FATAL_FAILURE(ExpectPauseAfterSlowFailure(cluster, Millis(500)));
  ASSERT_TRUE(cluster.moving());
  EXPECT_TRUE(cluster.RunUntilMoved());
}

TEST(FailedComparison, PausesTheCatchUpOfLinearizableKeys) {
  ScriptedCluster cluster({.keyspaces = {{.name = "locks", .conflict = ConflictRule::kLinearizable}},
                           .layout = LayoutWithFewRanges(3)});
  cluster.node(2).LoseDisk();
  cluster.Start(2);
  ASSERT_NO_FATAL_FAILURE(ExpectPauseAfterSlowFailure(cluster, Millis(200)));
  ASSERT_TRUE(cluster.core(2).voter_recovery().abstains());
  EXPECT_TRUE(cluster.RunUntil([&] { return !cluster.core(2).voter_recovery().abstains(); }));
}

}  // namespace
}  // namespace gyre::cases
