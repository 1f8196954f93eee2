// A node gets a new disk while another member is away: where it serves and votes, and where it must not.
#include <gtest/gtest.h>

#include "server/core/layout/rebuild.h"
#include "tests/sim/scale/even_ring.h"
#include "tests/sim/world/calm_cluster.h"

namespace gyre::sim {
namespace {

// Of twelve nodes, node 4 gets the new disk. It holds the ranges 2 to 4, and in "wide" also 0 and 1.
struct AbsentMember : testing::Test {
  static constexpr size_t kSize = 12;
  static constexpr size_t kNew = 4;
  static constexpr size_t kNeighbour = 6;  // it holds range 4, and in "wide" also 2 and 3
  static constexpr size_t kStranger = 10;
  using Ranges = std::vector<size_t>;

  void SetUp() override {
    cluster.Run(Seconds(7));
    for (size_t range = 0; range < kSize; ++range) {
      for (const char* keyspace : {"default", "locks"})
        ASSERT_TRUE(
            cluster.Ask(range, PutCall{.keyspace = keyspace, .key = KeyAt(range, kSize), .value = "old"})
                .status.ok());
    }
  }
  void TearDown() override { EXPECT_EQ(cluster.world().violations(), std::vector<std::string>()); }

  void ReplaceDiskWithout(size_t absent) {
    cluster.Kill(absent);
    cluster.ReplaceDisk(kNew);
    cluster.Run(Seconds(20));
  }
  // Of the ranges that it holds.
  Ranges VotesIn(const std::string& name) {
    const KeyspaceSpec& keyspace = *core().layouts().view->Keyspace(name);
    Ranges ranges;
    for (size_t range = kNew + 1 - static_cast<size_t>(keyspace.n); range <= kNew; ++range) {
      if (core().acceptor().right().CanVoteOn(RowKeyFloor(keyspace.id, TokenOf(KeyAt(range, kSize)).value)))
        ranges.push_back(range);
    }
    return ranges;
  }
  // The value, or the code of the error.
  std::string Get(const std::string& keyspace, size_t range) {
    const CallResult result =
        cluster.Ask(kNew, GetCall{.keyspace = keyspace, .key = KeyAt(range, kSize), .strict = true});
    if (!result.status.ok()) return absl::StatusCodeToString(result.status.code());
    return std::get<GetResult>(result.result).values.at(0).value;
  }
  void LoseReachesOf(size_t node) {
    cluster.on_frame = [node](size_t from, size_t, const std::vector<Message>& batch) {
      const auto is_reach = [](const Message& message) {
        return std::holds_alternative<peer::Reach>(message.body);
      };
      return from != node || std::ranges::none_of(batch, is_reach);
    };
  }
  const Node& core() const { return cluster.core(kNew); }

  CalmCluster cluster{EvenRing(kSize, {{.name = "locks", .conflict = ConflictRule::kLinearizable},
                                       {.name = "wide", .n = 5, .conflict = ConflictRule::kLinearizable}})};
};

TEST_F(AbsentMember, AStrangerHoldsUpNothing) {
  ReplaceDiskWithout(kStranger);
  EXPECT_FALSE(core().replica().refilling());
  EXPECT_FALSE(core().acceptor().right().durable().forgot);
  cluster.ReplaceDisk(3);  // which catches up with the first new disk
  cluster.Run(Seconds(20));
  cluster.Kill(2);
  cluster.Run(Millis(10));
  EXPECT_EQ(Get("locks", 2), "old");
}

TEST_F(AbsentMember, ANeighbourHoldsUpOnlyItsOwnRanges) {
  ReplaceDiskWithout(kNeighbour);
  EXPECT_TRUE(core().replica().refilling());
  EXPECT_EQ(VotesIn("locks"), (Ranges{2, 3}));
  EXPECT_EQ(VotesIn("wide"), (Ranges{0, 1}));
  cluster.Kill(3);
  cluster.Run(Millis(10));
  for (const char* keyspace : {"default", "locks"}) {
    EXPECT_EQ(Get(keyspace, 2), "old") << keyspace;
    EXPECT_EQ(Get(keyspace, 4), "UNAVAILABLE") << keyspace;
    const CallResult page = cluster.Ask(kNew, ScanCall{.keyspace = keyspace});
    ASSERT_TRUE(page.status.ok()) << page.status;
    EXPECT_EQ(std::get<ScanResult>(page.result).rows.size(), 4u) << "the page ends before range 4";
    EXPECT_TRUE(
        cluster.Ask(kNew, PutCall{.keyspace = keyspace, .key = KeyAt(2, kSize), .value = "new"}).status.ok());
  }
  cluster.Start(3);
  cluster.Start(kNeighbour);
  EXPECT_TRUE(cluster.RunUntil([&] { return core().acceptor().right().CanVoteEverywhere(); }, Seconds(20)));
  EXPECT_EQ(Get("locks", 2), "new");
}

TEST_F(AbsentMember, ASecondNewDiskClosesNothingThatWasCaughtUp) {
  ReplaceDiskWithout(kNeighbour);
  cluster.ReplaceDisk(2);
  cluster.Run(Seconds(20));
  cluster.Start(kNeighbour);
  EXPECT_TRUE(cluster.RunUntil(
      [&] {
        return core().acceptor().right().CanVoteEverywhere() &&
               cluster.core(2).acceptor().right().CanVoteEverywhere();
      },
      Seconds(30)));
  EXPECT_EQ(Get("locks", 2), "old");
}

// Three voters of five would bring all decided values. But the fifth may still count a promise of the lost
// store.
TEST_F(AbsentMember, EachReplicaOfARangeMustAnswer) {
  LoseReachesOf(kNeighbour);
  cluster.ReplaceDisk(kNew);
  ASSERT_TRUE(cluster.RunUntil([&] { return !core().replica().refilling(); }, Seconds(30)));
  cluster.Kill(kNeighbour);
  cluster.Run(Seconds(20));
  EXPECT_EQ(VotesIn("wide"), (Ranges{0, 1}));
}

TEST_F(AbsentMember, AVoteInSomeRangesHoldsForOneLayout) {
  ReplaceDiskWithout(kNeighbour);
  LoseReachesOf(kNew);
  ASSERT_TRUE(
      cluster.Change(0, LayoutChange::Create{{.name = "later", .conflict = ConflictRule::kLinearizable}})
          .ok());
  cluster.Run(Seconds(5));
  EXPECT_EQ(VotesIn("locks"), Ranges{});
  EXPECT_EQ(VotesIn("later"), Ranges{});
  cluster.on_frame = nullptr;
  cluster.Run(Seconds(20));
  EXPECT_EQ(VotesIn("later"), (Ranges{2, 3}));
}

// Only the stranger and the lost store have heard that the layout was chosen.
TEST_F(AbsentMember, NoVoteIsForGoodWhileALaterLayoutMayBeChosen) {
  cluster.on_control = [](size_t from, size_t to, const control::Message& message) {
    if (std::holds_alternative<control::LayoutPush>(message.body)) return to == kNew;
    return from == kStranger || !std::holds_alternative<control::Prepare>(message.body);
  };
  ASSERT_TRUE(
      cluster
          .Change(kStranger,
                  LayoutChange::Create{{.name = "hidden", .n = 8, .conflict = ConflictRule::kLinearizable}})
          .ok());
  cluster.Run(Millis(100));
  ASSERT_NE(core().layouts().view->Keyspace("hidden"), nullptr);
  ReplaceDiskWithout(kStranger);
  ASSERT_EQ(core().layouts().view->Keyspace("hidden"), nullptr);
  EXPECT_EQ(VotesIn("locks"), (Ranges{2, 3, 4}));
  EXPECT_TRUE(core().acceptor().right().durable().forgot);
}

TEST_F(AbsentMember, HellosFromBeforeTheLossProveNothing) {
  std::map<size_t, control::Message> earlier;
  cluster.on_control = [&](size_t from, size_t, const control::Message& message) {
    earlier.insert_or_assign(from, message);
    return true;
  };
  cluster.Run(Seconds(1));
  cluster.on_control = [](size_t from, size_t to, const control::Message&) {
    return to != kNew || from == 0;
  };
  ReplaceDiskWithout(kStranger);
  for (const auto& [from, hello] : earlier) cluster.control(kNew).Receive(hello);
  cluster.Run(Seconds(5));
  EXPECT_EQ(core().layouts().witnesses, Witnesses::kReplicas);
  EXPECT_TRUE(core().acceptor().right().forgot());
}

TEST(AbsentMembers, ARebuildWaitsOnlyForNeighboursAndAMajority) {
  const Layouts layouts = {.view = *MakeView(EvenRing(12))};
  const auto may_rebuild = [&](const std::set<uint64_t>& away) {
    ClusterStatistics statistics;
    for (uint64_t id = 1; id <= 12; ++id) statistics[NodeId{id}] = {.up = !away.contains(id)};
    return ClusterObstacleToRebuild(NodeId{3}, layouts, statistics).empty();
  };
  EXPECT_TRUE(may_rebuild({6, 7, 8, 9}));
  EXPECT_FALSE(may_rebuild({6, 7, 8, 9, 10})) << "the others could choose no layout";
  EXPECT_FALSE(may_rebuild({5}));
}

}  // namespace
}  // namespace gyre::sim
