// Keyspaces are created, changed and dropped during a rebalance.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "server/core/membership/base/codec.h"
#include "tests/server/core/membership/losing_cluster.h"

namespace gyre {
namespace {

// Three members. The rebalance stands still until Allow(MoveStep::kDone).
struct HeldRebalance : Losing {
  explicit HeldRebalance(MemberChanges changes = Adding(3)) {
    Allow(MoveStep::kAck);
    EXPECT_TRUE(Apply(0, std::move(changes)).ok());
    Run(Seconds(1));
  }
  absl::Status Create(KeyspaceSpec keyspace) { return Apply(0, LayoutChange::Create{std::move(keyspace)}); }
  void ChangeInAllWays() {
    EXPECT_TRUE(Create({.name = "orders"}).ok());
    EXPECT_TRUE(Apply(0, LayoutChange::Set{.name = "orders", .ttl_ms = 7}).ok());
    EXPECT_TRUE(Apply(0, LayoutChange::Drop{"default"}).ok());
    Run(Seconds(1));
  }
  void ExpectRefused(const absl::Status& status, const char* words) {
    EXPECT_TRUE(absl::IsFailedPrecondition(status));
    EXPECT_THAT(status.ToString(), testing::HasSubstr(words));
    EXPECT_FALSE(layout().keyspaces_changed);
  }
  const std::vector<KeyspaceSpec> changed = {{.id = 2, .name = "orders", .ttl_ms = 7}};
};

TEST(KeyspacesInRebalance, AreInBothPlacementsAlsoAfterARestartOrALostStore) {
  HeldRebalance c;
  c.ChangeInAllWays();
  c.Restart(1);
  c.LoseStore(2);
  c.Restart(2);
  c.Run(Seconds(3));
  for (int i = 0; i < c.size(); ++i) {
    ASSERT_TRUE(c[i].layouts().moving());
    EXPECT_EQ(c[i].layouts().other->layout.keyspaces, c.changed);
    EXPECT_TRUE(c[i].layouts().HasDropped(1));
  }
  EXPECT_EQ(EncodeLayout(c.layout())[0], 4);
  c.Allow(MoveStep::kDone);
  ASSERT_TRUE(c.Settles());
  EXPECT_EQ(c.layout().keyspaces, c.changed);
  EXPECT_EQ(EncodeLayout(c.layout())[0], 1);
}

TEST(KeyspacesInRebalance, OutliveAGiveUpAndAnAbort) {
  HeldRebalance c;
  c.ChangeInAllWays();
  c.Die({3});
  ASSERT_TRUE(c.GiveUp(0, {3}).ok());
  c.Restart(1);
  EXPECT_EQ(c[0].layouts().other->layout.keyspaces, c.changed);
  EXPECT_EQ(c[1].layouts().other->layout.keyspaces, c.changed);
  EXPECT_TRUE(c.layout().keyspaces_changed);
  ASSERT_TRUE(c.Apply(0, LayoutChange::Abort{}).ok());
  EXPECT_EQ(c.layout().keyspaces, c.changed);
  EXPECT_EQ(c.layout().keyspace_ids_used, 2u);
}

TEST(KeyspacesInRebalance, MustFitTheOldReplicas) {
  MemberChanges changes = Moving::Adding(3);
  changes.keyspace_n["default"] = 4;
  HeldRebalance c(changes);
  c.ExpectRefused(c.Create({.name = "locks", .n = 4, .conflict = ConflictRule::kLinearizable}),
                  "does not fit");
  c.ExpectRefused(
      c.Apply(0, LayoutChange::Set{.name = "default", .w = ReplicaCount{ReplicaCount::How::kCount, 4}}),
      "does not fit");
  ASSERT_TRUE(c.Create({.name = "orders"}).ok());
  ASSERT_TRUE(c.Apply(0, LayoutChange::Abort{}).ok());
  EXPECT_EQ(c.layout().keyspaces.front().n, 3);
}

TEST(KeyspacesInRebalance, DoNotSendItBack) {
  HeldRebalance c;
  c.Die({3});
  ASSERT_TRUE(c.GiveUp(0, {3}).ok());
  c.ExpectRefused(c.Create({.name = "cache", .n = 1}), "given up");
  EXPECT_TRUE(c.Create({.name = "cache"}).ok());
}

TEST(KeyspacesInRebalance, NeedAMajorityOfTheirOldReplicas) {
  MemberChanges changes = Moving::Adding(3);
  changes.remove = {NodeId{3}};
  HeldRebalance c(changes);
  c.Die({2});
  ASSERT_TRUE(c.GiveUp(0, {2}).ok());
  c.ExpectRefused(c.Create({.name = "locks", .n = 1, .conflict = ConflictRule::kLinearizable}),
                  "could hold it");
  EXPECT_TRUE(c.Create({.name = "locks", .conflict = ConflictRule::kLinearizable}).ok());
}

TEST(KeyspacesInRebalance, TheOldPlacementStaysWhileOneCanBeReadThere) {
  HeldRebalance c;
  ASSERT_TRUE(
      c.Create({.name = "prices", .r = {ReplicaCount::How::kOne, 0}, .w = {ReplicaCount::How::kAll, 0}})
          .ok());
  c.Die({2});
  c.Allow(MoveStep::kDone);
  c.Run(Seconds(10));
  EXPECT_TRUE(c[0].layouts().moving());
  ASSERT_TRUE(c.Apply(0, LayoutChange::Drop{"prices"}).ok());
  EXPECT_TRUE(c.Settles());
}

}  // namespace
}  // namespace gyre
