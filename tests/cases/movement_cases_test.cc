// Section E, membership and rebalancing, as far as data moves: what each node has, and what clients see
// meanwhile.
#include <gtest/gtest.h>
#include <optional>
#include <set>

#include "storage/format/row_key.h"
#include "tests/cases/moving.h"

namespace gyre::cases {
namespace {

TEST(CasesE, ANewNodeFetchesWhatItIsGivenAndTheOthersDropIt) {
  Moving m(4, 3, 400);
  m.cluster.BeginMove(m.cluster.WithMembers({0, 1, 2, 3}));
  ASSERT_TRUE(m.cluster.RunUntilMoved());
  m.ExpectInPlace();
  m.ExpectAllReadable({0, 3});
  m.cluster.Quiesce();
}

TEST(CasesE, ANewNodeFetchesFromAllItsSourcesAtOnce) {
  Moving m(5, 4, 100);
  std::set<size_t> asked;
  m.cluster.SetFilter([&](size_t, size_t to, const Message& message) {
    const auto* const page = std::get_if<peer::FetchPage>(&message.body);
    if (page == nullptr || !page->move) return true;
    asked.insert(to);
    return false;  // so that no range ends, and makes room for another
  });
  m.cluster.BeginMove(m.cluster.WithMembers({0, 1, 2, 3, 4}));
  m.cluster.Run(Seconds(4));
  EXPECT_EQ(asked, (std::set<size_t>{0, 1, 2, 3}));
}

// What a node minted of rows that it drops it will not know any more.
TEST(CasesE, WhoDropsRowsMintsUnderAnotherNameFromThenOn) {
  Moving m(4, 3, 100);
  const auto incarnation = [&](size_t node) {
    return m.cluster.core(node).replica().clock().actor().incarnation;
  };
  const std::vector<uint32_t> before = {incarnation(0), incarnation(1), incarnation(2)};
  m.cluster.BeginMove(m.cluster.WithMembers({0, 1, 2, 3}));
  ASSERT_TRUE(m.cluster.RunUntilMoved());
  for (int i = 0; i < m.keys; ++i) m.Write(i);
  for (size_t node = 0; node < 3; ++node) EXPECT_GT(incarnation(node), before[node]) << node;
}

// Or it would miss what is written by the old layout alone meanwhile.
TEST(CasesE, NothingIsFetchedBeforeEnoughMembersWriteByTheNewLayout) {
  Moving m(4, 3, 100);
  int fetches = 0;
  m.cluster.SetFilter([&](size_t from, size_t, const Message& message) {
    const auto* const page = std::get_if<peer::FetchPage>(&message.body);
    if (page != nullptr && page->move) {
      ++fetches;
      EXPECT_TRUE(m.cluster.core(from).layouts().all_acked);
    }
    return true;
  });
  m.cluster.BeginMove(m.cluster.WithMembers({0, 1, 2, 3}));
  ASSERT_TRUE(m.cluster.RunUntilMoved());
  EXPECT_GT(fetches, 0);
}

// Or a crash would lose what was on its way.
TEST(CasesE, WhatCountsAsFetchedIsOnTheDisk) {
  Moving m(4, 3, 600);
  m.cluster.BeginMove(m.cluster.WithMembers({0, 1, 2, 3}));
  size_t looks = 0;
  ASSERT_TRUE(m.cluster.RunUntil([&] {
    for (const MoveTask& task : m.cluster.core(3).rebalance().tasks()) {
      for (int i = 0; i < m.keys; ++i) {
        const std::string row_key = m.cluster.RowKeyOf(KeyOf(i));
        if (row_key < task.span.begin || row_key >= task.span.end) continue;
        if (!task.progress.fetched && row_key > task.progress.after) continue;
        ++looks;
        EXPECT_FALSE(m.cluster.OnDisk(3, KeyOf(i)).empty()) << KeyOf(i);
      }
    }
    return !m.cluster.moving() || testing::Test::HasFailure();
  }));
  EXPECT_GT(looks, 0u);
}

// It was alone when it took these: of each key it has the only row, or hints for all that should have it.
TEST(CasesE, WhoLeavesHandsOverWhatOnlyItHasBeforeItIsDone) {
  constexpr int kKeys = 600;
  ScriptedCluster cluster({.nodes = 4});
  cluster.Part({3});
  cluster.Run(Millis(200));
  for (int i = 0; i < kKeys; ++i) cluster.Put(3, {.key = KeyOf(i), .value = "alone", .w = kOne});
  cluster.Mend();
  cluster.BeginMove(cluster.WithMembers({0, 1, 2}));
  ASSERT_TRUE(cluster.RunUntilMoved());
  EXPECT_TRUE(cluster.core(3).replica().hints().by_node().empty());
  cluster.Kill(3);
  for (int i = 0; i < kKeys; ++i) {
    EXPECT_EQ(cluster.Values(static_cast<size_t>(i) % 3, KeyOf(i)), std::vector<std::string>{"alone"})
        << KeyOf(i);
  }
}

// Writes that nobody waits for, many at a time, by way of whoever is asked.
class Flood {
 public:
  Flood(ScriptedCluster& cluster, std::optional<ReplicaCount> w) : cluster_(cluster), w_(w) {}

  void Write(size_t node) {
    const int i = begun_++;
    cluster_.AskLater(node, PutCall{.key = KeyOf(i), .value = "v" + std::to_string(i), .w = w_},
                      [this, i](const CallResult& result) {
                        ++ended_;
                        if (result.status.ok()) acked_.push_back(i);
                      });
  }
  bool ended() const { return ended_ == begun_; }
  // Each write that was acknowledged is read by a quorum.
  void ExpectAllReadable(const std::vector<size_t>& by) {
    for (size_t at = 0; at < acked_.size(); ++at) {
      const std::string i = std::to_string(acked_[at]);
      EXPECT_EQ(cluster_.Values(by[at % by.size()], "key" + i, {}), std::vector<std::string>{"v" + i});
    }
  }
  const std::vector<int>& acked() const { return acked_; }

 private:
  ScriptedCluster& cluster_;
  const std::optional<ReplicaCount> w_;
  int begun_ = 0;
  int ended_ = 0;
  std::vector<int> acked_;
};

TEST(CasesE, Case50_WritesWhileANodeJoinsReachTheOldAndTheNewOwner) {
  for (const std::optional<ReplicaCount> w : {std::optional(kOne), std::optional<ReplicaCount>()}) {
    Moving m(4, 3, 500);
    Flood flood(m.cluster, w);
    m.cluster.BeginMove(m.cluster.WithMembers({0, 1, 2, 3}));
    for (size_t i = 0; m.cluster.moving(); ++i) {
      for (size_t node = 0; node < 4; ++node) flood.Write(node);
      m.cluster.Run(Millis(1));
      ASSERT_LT(i, 20'000u) << "the movement does not end";
    }
    ASSERT_TRUE(m.cluster.RunUntilMoved());
    ASSERT_TRUE(m.cluster.RunUntil([&] { return flood.ended(); }));
    EXPECT_GT(flood.acked().size(), 100u);
    m.cluster.Quiesce();  // what was acknowledged by one needs that to be with two
    flood.ExpectAllReadable({0, 1, 2, 3});
    m.ExpectAllReadable({3});
  }
}

// The leaver and the others clean up after each change what they are not given any more; then they are given
// it again, in the midst of that.
TEST(CasesE, Case52_WhatIsCleanedUpIsNotWhatIsNeededAgain) {
  Moving m(4, 3, 600);
  for (int round = 0; round < 4; ++round) {
    for (const bool join : {true, false}) {
      m.cluster.BeginMove(
          m.cluster.WithMembers(join ? std::vector<size_t>{0, 1, 2, 3} : std::vector<size_t>{0, 1, 2}));
      while (m.cluster.moving()) {
        const size_t node = static_cast<size_t>(m.cluster.now().time_since_epoch().count()) % 4;
        m.cluster.Run(Millis(20));
        if (round % 2 == 0) continue;
        m.cluster.Kill(node);  // who starts looks for what it has too much of
        m.cluster.Run(Millis(5));
        m.cluster.Start(node);
        m.cluster.Run(Millis(200));
      }
      m.cluster.Run(Millis(3010));  // as long as they wait before they begin to drop
    }
  }
  ASSERT_TRUE(m.cluster.RunUntilMoved());
  m.ExpectAllReadable({0, 1, 2});
  m.cluster.Quiesce();
  m.ExpectInPlace();
}

TEST(CasesE, Case53_ReadsOfOneAtANewcomerMissNothing) {
  Moving m(4, 3, 1500);
  m.cluster.BeginMove(m.cluster.WithMembers({0, 1, 2, 3}));
  int reads = 0;
  for (; m.cluster.moving() || reads < 2 * m.keys; ++reads) {
    const int i = reads % m.keys;
    ASSERT_EQ(m.cluster.Values(3, KeyOf(i), kOne), std::vector<std::string>{"v" + std::to_string(i)});
    ASSERT_LT(reads, 200'000) << "the movement does not end";
  }
  EXPECT_GT(m.cluster.core(3).moved().keys_received(), 0u);
}

// What was acknowledged is read at once, by way of another node, whatever layout that one reads by; and so is
// what was written long ago.
TEST(CasesE, Case54_WhatWasAcknowledgedIsReadWhileNodesComeAndGo) {
  Moving m(5, 3, 300);
  const std::vector<std::vector<size_t>> rounds = {{0, 1, 2, 3}, {0, 1, 2, 3, 4}, {0, 2, 3, 4},
                                                   {0, 3, 4},    {0, 1, 3},       {0, 1, 2}};
  for (const std::vector<size_t>& members : rounds) {
    m.cluster.BeginMove(m.cluster.WithMembers(members));
    const int before = m.keys;
    while (m.cluster.moving()) {
      const int old = static_cast<int>((static_cast<int64_t>(m.keys) * 7919) % (m.keys - 7));
      m.Write(m.keys++);
      const auto by = static_cast<size_t>(m.keys);
      ASSERT_EQ(m.cluster.Values(by % 5, KeyOf(m.keys - 1), {}),
                std::vector<std::string>{"v" + std::to_string(m.keys - 1)});
      ASSERT_EQ(m.cluster.Values((by + 2) % 5, KeyOf(old), {}),
                std::vector<std::string>{"v" + std::to_string(old)});
      ASSERT_LT(m.keys - before, 20'000) << "the movement does not end";
    }
    ASSERT_TRUE(m.cluster.RunUntilMoved());
  }
  m.ExpectAllReadable({0, 2});
  m.cluster.Quiesce();
  m.ExpectInPlace();
}

TEST(CasesE, Case55_AHundredKeysAreAllThereWhenAThirdNodeJoins) {
  Moving m(3, 2, 100);
  m.cluster.BeginMove(m.cluster.WithMembers({0, 1, 2}));
  ASSERT_TRUE(m.cluster.RunUntilMoved());
  m.ExpectAllReadable({0, 1, 2});
  m.cluster.Quiesce();
  for (size_t node = 0; node < 3; ++node) EXPECT_EQ(m.cluster.RowsOnDisk(node), 100u) << node;
}

TEST(CasesE, Case56_NothingThatWasAcknowledgedIsLostInHeavyMovement) {
  Moving m(5, 3, 500);
  Flood flood(m.cluster, {});
  for (int round = 0; round < 3; ++round) {
    for (const std::vector<size_t>& members :
         {std::vector<size_t>{0, 1, 2, 3, 4}, std::vector<size_t>{0, 1, 2}}) {
      m.cluster.BeginMove(m.cluster.WithMembers(members));
      for (size_t i = 0; m.cluster.moving(); ++i) {
        for (size_t node = 0; node < 5; ++node) flood.Write(node);
        m.cluster.Run(Millis(1));
        ASSERT_LT(i, 20'000u) << "the movement does not end";
      }
    }
  }
  ASSERT_TRUE(m.cluster.RunUntilMoved());
  ASSERT_TRUE(m.cluster.RunUntil([&] { return flood.ended(); }));
  EXPECT_GT(flood.acked().size(), 1000u);
  flood.ExpectAllReadable({0, 1, 2});
  m.ExpectAllReadable({0});
  m.cluster.Quiesce();
}

TEST(CasesE, Case61_ReadsByWayOfALeavingNodeMissNothingUntilItStops) {
  Moving m(4, 4, 1000);
  m.cluster.BeginMove(m.cluster.WithMembers({0, 1, 2}));
  int reads = 0;
  const auto read = [&] {
    const int i = reads++ % m.keys;
    ASSERT_EQ(m.cluster.Values(3, KeyOf(i), kOne), std::vector<std::string>{"v" + std::to_string(i)});
  };
  while (m.cluster.moving() || m.cluster.RowsOnDisk(3) > 0) {
    read();
    ASSERT_LT(reads, 200'000) << "it does not end";
  }
  for (int i = 0; i < m.keys; ++i) read();  // it has nothing any more
  m.cluster.Kill(3);
  m.ExpectAllReadable({0, 1, 2});
}

TEST(CasesE, ANodeThatLeavesHandsOverAllThatItHas) {
  Moving m(4, 4, 400);
  m.cluster.BeginMove(m.cluster.WithMembers({0, 1, 2}));
  ASSERT_TRUE(m.cluster.RunUntilMoved());
  m.ExpectInPlace();
  EXPECT_EQ(m.cluster.RowsOnDisk(3), 0u);
  m.cluster.Kill(3);
  m.ExpectAllReadable({0, 1, 2});
}

// The successor of a dead node compares with all that are left.
TEST(CasesE, ADeadNodeIsReplaced) {
  Moving m(4, 3, 300);
  m.cluster.Kill(2);
  m.cluster.Run(Seconds(1));
  Layout next = m.cluster.WithMembers({0, 1, 3});
  next.members[2].tokens = m.cluster.view().layout.members[2].tokens;
  m.cluster.BeginMove(next);
  ASSERT_TRUE(m.cluster.RunUntilMoved());
  m.ExpectAllReadable({0, 1, 3});
  m.cluster.Quiesce();
  m.ExpectInPlace();
}

TEST(CasesE, TheNumberOfReplicasIsRaisedAndLowered) {
  Moving m(5, 5, 300);
  for (const int n : {5, 2, 3}) {
    Layout next = m.cluster.view().layout;
    next.keyspaces[0].n = n;
    m.cluster.BeginMove(next);
    ASSERT_TRUE(m.cluster.RunUntilMoved()) << n;
    m.ExpectInPlace();
    m.ExpectAllReadable({0, 4});
  }
}

// Giver and taker lose their processes again and again; what was fetched is not fetched again.
TEST(CasesE, AMovementGoesOnAfterCrashes) {
  Moving m(4, 3, 3000);
  m.cluster.BeginMove(m.cluster.WithMembers({0, 1, 2, 3}));
  for (int crash = 0; crash < 10 && m.cluster.moving(); ++crash) {
    m.cluster.Run(Millis(60));
    const size_t victim = crash % 2 == 0 ? 3 : static_cast<size_t>(crash) % 3;
    m.cluster.Kill(victim);
    m.cluster.Run(Millis(100));
    m.cluster.Start(victim);
    m.cluster.Run(Millis(100));
  }
  ASSERT_TRUE(m.cluster.RunUntilMoved());
  m.ExpectInPlace();
  m.ExpectAllReadable({0});
}

TEST(CasesE, AMovementIsAbandonedHalfWay) {
  Moving m(4, 3, 2000);
  m.cluster.BeginMove(m.cluster.WithMembers({0, 1, 2, 3}));
  ASSERT_TRUE(m.cluster.RunUntil([&] { return m.cluster.core(3).moved().keys_received() > 0; }));
  ASSERT_TRUE(m.cluster.moving());
  for (int i = 0; i < 50; ++i) m.Write(m.keys++);
  m.cluster.AbortMove();
  for (int i = 0; i < 50; ++i) m.Write(m.keys++);
  ASSERT_TRUE(m.cluster.RunUntilMoved());
  m.ExpectInPlace();
  EXPECT_EQ(m.cluster.RowsOnDisk(3), 0u);
  m.ExpectAllReadable({0, 1});
  m.cluster.Quiesce();
}

// A member that slept through a change counts replicas that are none any more.
TEST(CasesE, WhoWorksByALayoutOfBeforeIsRefused) {
  Moving m(4, 3, 10);
  const LayoutMark before = m.cluster.core(0).mark();
  m.cluster.BeginMove(m.cluster.WithMembers({0, 1, 2, 3}));
  ASSERT_TRUE(m.cluster.RunUntilMoved());
  std::vector<absl::StatusCode> codes;
  m.cluster.SetFilter([&](size_t from, size_t, const Message& message) {
    if (from != 1 || message.op != 1) return true;
    if (const auto* reply = std::get_if<peer::FetchReply>(&message.body)) codes.push_back(reply->code);
    if (const auto* reply = std::get_if<peer::StoreReply>(&message.body)) codes.push_back(reply->code);
    return true;
  });
  const std::string row_key = m.cluster.RowKeyOf(KeyOf(0));
  m.cluster.node(1).Push(FromPeer{NodeId{1}, before, {1, peer::FetchRow{row_key}}});
  m.cluster.node(1).Push(FromPeer{NodeId{1}, before, {1, peer::StoreRow{row_key, EmptyRecord()}}});
  // It knows the newest, and has not heard that this node reads by it already.
  LayoutMark reader = m.cluster.core(1).mark();
  reader.reads_other = true;
  m.cluster.node(1).Push(FromPeer{NodeId{1}, reader, {1, peer::FetchRow{row_key}}});
  ASSERT_TRUE(m.cluster.RunUntil([&] { return codes.size() == 3; }));
  EXPECT_EQ(codes, std::vector(3, kWrongLayout));
}

// Whoever asks it: one that goes by another layout may think that it has all.
TEST(CasesE, ANewcomerAnswersNobodyForWhatItHasNotFetched) {
  Moving m(4, 3, 100);
  std::vector<absl::StatusCode> codes;
  m.cluster.SetFilter([&](size_t from, size_t, const Message& message) {
    const auto* const reply = std::get_if<peer::FetchReply>(&message.body);
    if (reply != nullptr && from == 3 && message.op == 1) codes.push_back(reply->code);
    return true;
  });
  m.cluster.BeginMove(m.cluster.WithMembers({0, 1, 2, 3}));
  ASSERT_TRUE(m.cluster.RunUntil([&] { return m.cluster.core(3).replica().state().has_incoming_ranges(); }));
  size_t asked = 0;
  for (int i = 0; i < m.keys; ++i) {
    const std::string row_key = m.cluster.RowKeyOf(KeyOf(i));
    if (m.cluster.core(3).replica().state().IsComplete(row_key)) continue;
    m.cluster.node(3).Push(FromPeer{NodeId{1}, m.cluster.core(3).mark(), {1, peer::FetchRow{row_key}}});
    ++asked;
  }
  ASSERT_GT(asked, 0u);
  ASSERT_TRUE(m.cluster.RunUntil([&] { return codes.size() == asked; }));
  EXPECT_EQ(codes, std::vector(asked, absl::StatusCode::kUnavailable));
  ASSERT_TRUE(m.cluster.RunUntilMoved());
}

}  // namespace
}  // namespace gyre::cases
