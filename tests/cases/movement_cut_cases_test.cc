// Section E, membership and rebalancing, as far as data that moves meets the stable cut: nothing old comes
// back, and nothing is taken for old that is not.
#include <algorithm>
#include <functional>
#include <gtest/gtest.h>
#include <variant>

#include "tests/cases/moving.h"

namespace gyre::cases {
namespace {

// A newcomer that leaves again gives on what is older than the stable cut of the others, and has that cut by
// then: else they would take its rows for old ones that come back.
TEST(CasesE, Case52_WhatIsOlderThanTheStableCutComesBackFromWhoHadItForAWhile) {
  Moving m(5, 3, 400);
  m.cluster.Quiesce();
  m.cluster.PassWeeks(1);
  for (int round = 0; round < 2; ++round) {
    for (const std::vector<size_t>& members :
         {std::vector<size_t>{0, 1, 2, 3}, {0, 1, 2, 3, 4}, {0, 1, 2, 4}, {0, 1, 2}}) {
      m.cluster.BeginMove(m.cluster.WithMembers(members));
      ASSERT_TRUE(m.cluster.RunUntilMoved());
      for (const size_t node : members) {
        size_t given = 0;
        for (int i = 0; i < m.keys; ++i) {
          const std::vector<size_t> replicas = m.cluster.ReplicasOf(KeyOf(i));
          if (std::ranges::find(replicas, node) != replicas.end()) ++given;
        }
        EXPECT_GE(m.cluster.RowsOnDisk(node), given) << "node " << node << " of " << members.size();
      }
    }
  }
  m.ExpectAllReadable({0, 1, 2});
}

// It has that cut as soon as it has fetched all, and not only when the cut rises again, which it does not
// while data moves.
TEST(CasesE, ANewcomerThatHasFetchedAllHoldsTheStableCutOfTheOthers) {
  Moving m(4, 3, 100);
  m.cluster.Quiesce();
  m.cluster.PassWeeks(1);
  const auto held = [&](size_t node) { return m.cluster.core(node).replica().cuts().cut; };
  ASSERT_GT(held(0), Timestamp());
  m.cluster.BeginMove(m.cluster.WithMembers({0, 1, 2, 3}));
  ASSERT_TRUE(m.cluster.RunUntil([&] { return !held(3).is_zero(); }));
  EXPECT_EQ(held(3), held(0));
  EXPECT_TRUE(m.cluster.moving());
}

// What was deleted before, and collected, does not come back by way of what a node held of old.
TEST(CasesE, WhatANodeHeldOfOldIsNoNewsWhenItIsGivenTheRangeAgain) {
  Moving m(4, 4, 200);
  m.cluster.BeginMove(m.cluster.WithMembers({0, 1, 2}));
  ASSERT_TRUE(m.cluster.RunUntilMoved());
  for (int i = 0; i < m.keys; ++i) m.cluster.Delete(0, {.key = KeyOf(i)});
  ASSERT_TRUE(m.cluster.RunUntilCollected());
  m.cluster.BeginMove(m.cluster.WithMembers({0, 1, 2, 3}));
  ASSERT_TRUE(m.cluster.RunUntilMoved());
  for (int i = 0; i < m.keys; ++i) EXPECT_TRUE(m.cluster.Values(3, KeyOf(i), {}).empty());
  m.cluster.Quiesce();
}

// The same, when it was down before it could drop anything.
TEST(CasesE, WhatANodeKeptFromBeforeItLeftIsErasedWhenItIsGivenTheRangeAgain) {
  Moving m(4, 4, 200);
  m.cluster.BeginMove(m.cluster.WithMembers({0, 1, 2}));
  ASSERT_TRUE(m.cluster.RunUntil([&] { return !m.cluster.moving(); }));
  m.cluster.Kill(3);
  ASSERT_GT(m.cluster.RowsOnDisk(3), 0u);
  for (int i = 0; i < m.keys; ++i) m.cluster.Delete(0, {.key = KeyOf(i)});
  ASSERT_TRUE(m.cluster.RunUntilCollected());
  m.cluster.Start(3);
  m.cluster.BeginMove(m.cluster.WithMembers({0, 1, 2, 3}));
  ASSERT_TRUE(m.cluster.RunUntilMoved());
  for (int i = 0; i < m.keys; ++i) EXPECT_TRUE(m.cluster.Values(3, KeyOf(i), {}).empty());
  m.cluster.Quiesce();
}

// Only node 3 hears that all have exchanged. So its cut passes every key, and the others hold none.
void PutTheCutOfNode3Ahead(Moving& m) {
  m.cluster.SetFilter([](size_t, size_t to, const Message& message) {
    const auto* const state = std::get_if<peer::Heartbeat>(&message.body);
    return to == 3 || state == nullptr || state->cuts.exchanged.is_zero();
  });
  const auto held = [&](size_t node) { return m.cluster.core(node).replica().cuts().cut; };
  Timestamp newest;
  for (int i = 0; i < m.keys; ++i) {
    newest = std::max(newest, m.cluster.OnDisk(m.cluster.ReplicasOf(KeyOf(i))[0], KeyOf(i)).seen.Max());
  }
  ASSERT_TRUE(m.cluster.RunUntil([&] { return held(3) > newest; }));
  ASSERT_EQ(held(1), Timestamp());
}

// The cut rises on one member after the other, and a change of the members stops it where it is. Who is ahead
// took the rows that it was given for old ones, and had the others drop them.
TEST(CasesE, AMemberWhoseStableCutIsAheadGetsWhatItIsGiven) {
  for (const bool leaver_is_dead : {false, true}) {
    Moving m(4, 4, 200);
    ASSERT_NO_FATAL_FAILURE(PutTheCutOfNode3Ahead(m));
    if (leaver_is_dead) m.cluster.Kill(0);
    m.cluster.BeginMove(m.cluster.WithMembers({1, 2, 3}));
    m.cluster.SetFilter([](size_t, size_t, const Message&) { return true; });
    ASSERT_TRUE(m.cluster.RunUntilMoved());
    m.ExpectAllReadable({1, 2, 3});
    m.cluster.Quiesce();
    for (int i = 0; i < m.keys; ++i) EXPECT_EQ(m.cluster.OnDisk(3, KeyOf(i)).versions.size(), 1u) << KeyOf(i);
  }
}

// Node 3 is ahead with its cut when the members change, and says 0 while it fetches. It finishes first, and
// tells its cut again while pages are on their way to nodes 1 and 2. Those pages were asked for under the
// lower cut, so their rows are refused as old. They must be fetched again, or they count as deleted.
TEST(CasesE, RowsAreFetchedAgainIfTheStableCutRisesWhileTheyAreOnTheirWay) {
  for (const int64_t page_ms : {700, 1300, 2900}) {
    Moving m(4, 4, 200);
    ASSERT_NO_FATAL_FAILURE(PutTheCutOfNode3Ahead(m));
    m.cluster.BeginMove(m.cluster.WithMembers({1, 2, 3}));
    m.cluster.SetFilter([](size_t, size_t, const Message&) { return true; });
    m.cluster.SetDelay([&](size_t, size_t to, const Message& message) {
      const bool page = std::holds_alternative<peer::FetchPageReply>(message.body);
      return page ? Millis(to == 3 ? page_ms / 2 : page_ms) : Duration(300);
    });
    ASSERT_TRUE(m.cluster.RunUntilMoved(Seconds(600)));
    for (const size_t node : {1, 2, 3}) EXPECT_EQ(m.cluster.RowsOnDisk(node), 200u) << page_ms << " ms";
    m.cluster.Quiesce();
    m.ExpectAllReadable({1});
  }
}

// The giver cannot send any row, so each taker gets them all by comparing with the other replicas. Their cut
// is lower than that of node 3.
TEST(CasesE, AMemberWhoseStableCutIsAheadGetsByComparingWhatItsSourcePassedOver) {
  Moving m(4, 4, 200);
  ASSERT_NO_FATAL_FAILURE(PutTheCutOfNode3Ahead(m));
  m.cluster.BeginMove(m.cluster.WithMembers({1, 2, 3}));
  m.cluster.SetFilter([&](size_t from, size_t to, const Message& message) {
    const auto* const page = std::get_if<peer::FetchPageReply>(&message.body);
    if (page == nullptr || to != 3) return true;
    const Message skipped = {message.op, peer::FetchPageReply{.complete = true, .skipped = true}};
    m.cluster.node(3).Push(FromPeer{m.cluster.node(from).id(), m.cluster.core(3).mark(), skipped});
    return false;
  });
  const auto gains = [&] { return m.cluster.core(3).replica().state().has_incoming_ranges(); };
  ASSERT_TRUE(m.cluster.RunUntil(gains));
  ASSERT_TRUE(m.cluster.RunUntil(std::not_fn(gains)));
  EXPECT_EQ(m.cluster.RowsOnDisk(3), 200u);
  ASSERT_TRUE(m.cluster.RunUntilMoved());
  m.cluster.Quiesce();
  m.ExpectAllReadable({3});
}

// A source that has just refilled or joined may not hold the cut of all yet. Here no answer to node 3 names a
// cut. If the sources skip their rows, node 3 gets them by comparing.
TEST(CasesE, ANewReplicaTakesOldRowsFromASourceWithoutACut) {
  for (const bool skipped : {false, true}) {
    SCOPED_TRACE(skipped ? "by comparing" : "in pages");
    Moving m(4, 4, 40);
    ScriptedCluster& c = m.cluster;
    c.Delete(0, {.key = "last", .w = kAll});
    ASSERT_TRUE(c.RunUntilCollected());
    ASSERT_LT(c.RowsOnDisk(3), 40u);
    c.SetFilter([&](size_t from, size_t to, Message message) {
      if (to != 3) return true;
      if (auto* const page = std::get_if<peer::FetchPageReply>(&message.body)) {
        if (skipped) *page = {.complete = true, .skipped = true};
        page->cut = Timestamp();
      } else if (auto* const rows = std::get_if<peer::CompareRowsReply>(&message.body)) {
        rows->cut = Timestamp();
      } else {
        return !std::holds_alternative<peer::StoreRow>(message.body);
      }
      c.node(3).Push(FromPeer{c.node(from).id(), c.core(from).mark(), std::move(message)});
      return false;
    });
    c.BeginMove(c.WithMembers({1, 2, 3}));
    ASSERT_TRUE(c.RunUntil([&] { return !c.moving(); }));
    EXPECT_EQ(c.RowsOnDisk(3), 40u);
  }
}

// Tombstones go away after a movement as before one.
TEST(CasesE, TheStableCutRisesAgainWhenDataHasMoved) {
  Moving m(4, 3, 100);
  m.cluster.BeginMove(m.cluster.WithMembers({0, 1, 2, 3}));
  for (int i = 0; i < 50; ++i) m.cluster.Delete(1, {.key = KeyOf(i)});
  ASSERT_TRUE(m.cluster.RunUntilMoved());
  ASSERT_TRUE(m.cluster.RunUntilCollected());
  m.cluster.Quiesce();
  for (int i = 0; i < 50; ++i) EXPECT_TRUE(m.cluster.Values(3, KeyOf(i)).empty());
}

}  // namespace
}  // namespace gyre::cases
