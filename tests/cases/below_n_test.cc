// Rebalances that change how many members hold a key, although N stays 3.
#include "storage/format/meta_codec.h"
#include "tests/cases/scripted_cluster.h"

namespace gyre::cases {
namespace {

struct BelowN {
  static constexpr int kKeys = 40;
  explicit BelowN(int members = 3) : cluster({.nodes = 4, .members = members}) {
    for (int i = 0; i < kKeys; ++i) cluster.Put(1, {.key = KeyOf(i), .value = "v", .w = kAll});
  }

  // The node counts as up, but no row reaches it or comes from it.
  void Mute(size_t node) {
    cluster.SetFilter([node](size_t from, size_t to, const Message& message) {
      return (from != node && to != node) || std::holds_alternative<peer::Heartbeat>(message.body);
    });
  }
  void LoseDisk(size_t node) {
    cluster.Kill(node);
    cluster.node(node).LoseDisk();
    cluster.Start(node);
  }
  // Reads must not switch while a node is mute. When they do, `holder` has every row.
  void ExpectSwitchOnlyWithAllRowsAt(size_t holder) {
    const auto switched = [&] { return !cluster.core(holder).layouts().reads_other; };
    cluster.Run(Seconds(10));
    ASSERT_FALSE(switched());
    cluster.SetFilter([](size_t, size_t, const Message&) { return true; });
    ASSERT_TRUE(cluster.RunUntil(switched));
    EXPECT_EQ(cluster.RowsOnDisk(holder), size_t{kKeys});
    EXPECT_TRUE(cluster.RunUntilMoved());
  }

  ScriptedCluster cluster;
};

TEST(BelowNTest, AMemberThatRefillsGetsAllRowsBeforeItAnswersAlone) {
  BelowN b;
  b.Mute(0);
  b.LoseDisk(0);
  b.cluster.BeginMove(b.cluster.WithMembers({0}));
  b.ExpectSwitchOnlyWithAllRowsAt(0);
}

TEST(BelowNTest, AMemberThatLosesItsDiskMeanwhileComparesAgain) {
  BelowN b;
  b.Mute(2);
  b.cluster.BeginMove(b.cluster.WithMembers({0}));
  b.cluster.Run(Seconds(10));
  b.Mute(0);
  b.LoseDisk(0);
  b.ExpectSwitchOnlyWithAllRowsAt(0);
}

void ExpectNoReadUntilTheOthersHaveHandedOver(bool retired) {
  BelowN b;
  b.cluster.BeginMove(b.cluster.WithMembers({0}));
  ASSERT_TRUE(b.cluster.RunUntil([&] {
    const Layouts& layouts = b.cluster.core(0).layouts();
    return layouts.view->layout.members.size() == 1 && !(retired ? layouts.moving() : layouts.reads_other);
  }));
  b.Mute(0);
  b.LoseDisk(0);
  for (int start = 0; start < 2; ++start) {
    b.cluster.Run(Seconds(10));
    EXPECT_EQ(b.cluster.Ask(0, GetCall{.key = KeyOf(0)}).status.code(), absl::StatusCode::kUnavailable);
    EXPECT_EQ(b.cluster.Ask(0, DeleteCall{.key = KeyOf(0)}).status.code(), absl::StatusCode::kUnavailable);
    b.cluster.Kill(0);
    b.cluster.Start(0);
  }
  b.cluster.SetFilter([](size_t, size_t, const Message&) { return true; });
  ASSERT_TRUE(b.cluster.RunUntilMoved());
  EXPECT_EQ(b.cluster.ScanAll(0).size(), size_t{BelowN::kKeys});
}

TEST(BelowNTest, TheLastMemberLosesItsDiskAfterReadsHaveSwitched) {
  ExpectNoReadUntilTheOthersHaveHandedOver(/*retired=*/false);
}

TEST(BelowNTest, TheLastMemberLosesItsDiskAfterTheOldLayoutHasRetired) {
  ExpectNoReadUntilTheOthersHaveHandedOver(/*retired=*/true);
}

// Any one of the three may lack a write that the other two have acknowledged.
TEST(BelowNTest, ANewcomerInThePlaceOfThreeComparesWithEach) {
  BelowN b;
  b.Mute(3);
  b.cluster.BeginMove(b.cluster.WithMembers({3}));
  b.cluster.Run(Seconds(1));
  ASSERT_FALSE(b.cluster.core(3).rebalance().tasks().empty());
  for (const MoveTask& task : b.cluster.core(3).rebalance().tasks()) EXPECT_EQ(task.leaver, NodeId{});
  b.ExpectSwitchOnlyWithAllRowsAt(3);
}

TEST(BelowNTest, ADeadMemberIsRemovedWithoutWaitingForIt) {
  BelowN b;
  b.cluster.Kill(2);
  b.cluster.BeginMove(b.cluster.WithMembers({0, 1}));
  EXPECT_TRUE(b.cluster.RunUntilMoved());
}

TEST(BelowNTest, MembersThatAreDownAreAwaitedIfTheyAreAQuorum) {
  BelowN b;
  for (const size_t node : {1U, 2U}) b.cluster.Kill(node);
  b.cluster.BeginMove(b.cluster.WithMembers({0}));
  b.cluster.Run(Seconds(60));
  EXPECT_TRUE(b.cluster.moving());
  b.cluster.Start(1);
  EXPECT_TRUE(b.cluster.RunUntilMoved());
}

TEST(BelowNTest, AFurtherHolderDoesNotRelyOnAMemberThatRefills) {
  BelowN b(/*members=*/2);
  b.Mute(1);
  b.LoseDisk(0);
  b.cluster.BeginMove(b.cluster.WithMembers({0, 1, 2}));
  b.ExpectSwitchOnlyWithAllRowsAt(2);
}

// Release 0.4 gave a member that stays no task. After a change of keyspaces, that looks like having all rows.
TEST(BelowNTest, TheProgressOfTheReleaseBeforeSkipsNoComparison) {
  BelowN b;
  b.Mute(0);
  b.cluster.BeginMove(b.cluster.WithMembers({0}));
  const MoveState stored = {
      .fence = b.cluster.view().layout.fence, .digest = b.cluster.view().digest, .ready = true};
  b.cluster.ChangeKeyspaces(*WithKeyspace(b.cluster.view().layout, {.name = "late"}));
  b.cluster.Run(Seconds(1));
  b.cluster.Kill(0);
  const EngineWrite fact[] = {
      {Table::kMeta, std::string(kMetaMoves), std::make_shared<const std::string>(EncodeMoveState(stored))}};
  ASSERT_TRUE(b.cluster.node(0).engine().Apply(fact, Durability::kDisk, "").ok());
  b.cluster.Start(0);
  b.ExpectSwitchOnlyWithAllRowsAt(0);
}

}  // namespace
}  // namespace gyre::cases
