// The table in replica_state.h, and the transitions between its states.
#include "server/core/replica/replica_state.h"

#include <gtest/gtest.h>

#include "server/core/layout/layout.h"

namespace gyre {
namespace {

class ReplicaStateTest : public testing::Test {
 protected:
  static constexpr NodeId kSelf{1};
  static constexpr CutMarks kVouched = {.cut = Timestamp(10), .all = Timestamp(10), .vouched = Timestamp(10)};
  static constexpr CutMarks kNotVouched = {
      .cut = Timestamp(10), .all = Timestamp(10), .vouched = Timestamp(9)};

  static KeySpans Range() { return KeySpans(std::vector{KeySpan{"c", "f"}}); }
  static std::shared_ptr<const View> ViewOf(const std::vector<uint64_t>& ids, uint64_t fence) {
    std::vector<FirstMember> members(ids.size());
    for (size_t i = 0; i < ids.size(); ++i) members[i].id = NodeId{ids[i]};
    View view = *MakeView(FirstLayout(std::move(members))).value();
    view.layout.fence = fence;
    return std::make_shared<const View>(std::move(view));
  }
  // A row of the table, for a key and a span within Range().
  static std::string RightsOf(const ReplicaState& state) {
    for (const ReadPurpose purpose : {ReadPurpose::kClient, ReadPurpose::kCopy})
      EXPECT_EQ(state.CanServeSpan("d", "e", purpose), state.CanServeRead("d", purpose));
    std::string rights;
    if (state.CanServeRead("d", ReadPurpose::kClient)) rights += "serves ";
    if (state.CanServeRead("d", ReadPurpose::kCopy)) rights += "copies ";
    if (state.CanAcceptWrite("d")) rights += "accepts ";
    if (state.MayHoldDeletedValue("d")) rights += "drops ";
    return rights;
  }
  void Adopt(ReplicaState& state, Layouts layouts, bool was_member = false) {
    layouts_ = std::move(layouts);
    state.OnReplicasChanged();
    state.OnMembersChanged(turn_, was_member);
  }

  Layouts layouts_ = {.view = ViewOf({1, 2, 3}, 0)};
  absl::flat_hash_set<NodeId> up_;
  Outbox out_;
  Laggards laggards_;
  Links links_;
  Conditions conditions_;
  Turn turn_ = {Now{}, kSelf, layouts_, up_, out_, laggards_, links_, conditions_};
};

TEST_F(ReplicaStateTest, ACompleteStoreServesOnlyItsNormalRanges) {
  for (const bool trusted : {true, false}) {
    ReplicaState state(/*refilling=*/false, trusted ? kVouched : kNotVouched, {});
    const std::string drops = trusted ? "" : "drops ";
    EXPECT_EQ(RightsOf(state), "serves copies accepts ");
    state.OnRangesClearing(Range());
    EXPECT_EQ(state.RangeOf("d"), RangeState::kClearing);
    EXPECT_EQ(RightsOf(state), drops);
    state.OnRangesPending(Range());
    EXPECT_EQ(state.RangeOf("d"), RangeState::kPending);
    EXPECT_EQ(RightsOf(state), "accepts " + drops);
    EXPECT_TRUE(state.CanServeRead("d", ReadPurpose::kHint));
    EXPECT_TRUE(state.CanServeRead("f", ReadPurpose::kClient));
    EXPECT_FALSE(state.CanServeSpan("e", "g", ReadPurpose::kClient));
    state.OnRangesComplete();
    EXPECT_EQ(RightsOf(state), "serves copies accepts ");
  }
}

TEST_F(ReplicaStateTest, ARefillingStoreServesOnlyClientsInItsRefilledRanges) {
  ReplicaState state(/*refilling=*/true, kVouched, {});
  EXPECT_EQ(RightsOf(state), "accepts drops ");
  state.OnRangesRefilled(Range());
  EXPECT_EQ(state.RangeOf("d"), RangeState::kRefilled);
  EXPECT_EQ(RightsOf(state), "serves accepts drops ");
  EXPECT_FALSE(state.CanServeRead("d", ReadPurpose::kHint));
  EXPECT_FALSE(state.CanServeSpan("e", "g", ReadPurpose::kClient));
  state.OnReplicasChanged();
  EXPECT_EQ(RightsOf(state), "accepts drops ");
  state.OnRangesClearing(Range());
  EXPECT_EQ(RightsOf(state), "drops ");
  state.OnRangesPending(Range());
  EXPECT_EQ(RightsOf(state), "accepts drops ");
  state.OnRangesComplete();
  EXPECT_TRUE(state.OnAllRangesCompared(turn_));
  EXPECT_EQ(RightsOf(state), "serves copies accepts ");
}

TEST_F(ReplicaStateTest, AnOnlyMemberAwaitsTheRowsOfFormerMembersAndDropsNone) {
  ReplicaState state(/*refilling=*/true, {}, {});
  layouts_ = {.view = ViewOf({1}, 1), .leaving = {NodeId{2}}};
  EXPECT_FALSE(state.OnAllRangesCompared(turn_));
  EXPECT_EQ(state.store(), StoreState::kAwaitingHandover);
  EXPECT_EQ(RightsOf(state), "accepts ");
  layouts_.leaving.clear();
  EXPECT_TRUE(state.OnAllRangesCompared(turn_));
  EXPECT_EQ(RightsOf(state), "serves copies accepts ");
}

TEST_F(ReplicaStateTest, LeftoverRowsStaySuspectUntilTheyAreErasedFromACompleteStore) {
  ReplicaState state(/*refilling=*/true, kVouched, {});
  state.OnCleanupStatus(turn_, {.done = true});
  ASSERT_TRUE(state.OnAllRangesCompared(turn_));
  state.OnCleanupStatus(turn_, {.done = false});
  EXPECT_EQ(state.leftover(), LeftoverRows::kSuspect);
  state.OnCleanupStatus(turn_, {.done = true});
  EXPECT_EQ(state.leftover(), LeftoverRows::kTrusted);
}

TEST_F(ReplicaStateTest, OnlyAFormerMemberMayKeepItsRowsWhenItJoins) {
  for (const bool was_member : {false, true}) {
    ReplicaState state(/*refilling=*/false, kVouched, {});
    Adopt(state, {.view = ViewOf({2, 3}, 0)}, was_member);
    EXPECT_EQ(state.role(), MemberRole::kNonMember);
    EXPECT_EQ(state.leftover(), LeftoverRows::kSuspect);
    Adopt(state, {.view = ViewOf({1, 2, 3}, 2), .other = ViewOf({2, 3}, 0)}, was_member);
    state.OnHeartbeatAccepted(turn_);
    EXPECT_EQ(state.role(), MemberRole::kJoining);
    EXPECT_EQ(state.leftover(), was_member ? LeftoverRows::kUnchecked : LeftoverRows::kSuspect);
    Adopt(state, {.view = ViewOf({1, 2, 3}, 2)}, was_member);
    EXPECT_EQ(state.role(), MemberRole::kMember);
  }
}

TEST_F(ReplicaStateTest, AMissedCutShowsARollbackOnlyOnAMemberWithTheSendersLayout) {
  ReplicaState state(/*refilling=*/false, kVouched, {});
  state.OnFirstLayout(turn_, /*restarted=*/true);
  EXPECT_FALSE(state.CheckRollback(turn_, /*senders_epoch=*/2, /*missed_cut=*/true));
  state.OnTick(Instant(Millis(4999)));
  EXPECT_EQ(state.rollback(), RollbackCheck::kWaiting);
  state.OnTick(Instant(Seconds(5)));
  EXPECT_EQ(state.rollback(), RollbackCheck::kTimedOut);
  Adopt(state, {.view = ViewOf({2, 3}, 0)});
  Adopt(state, {.view = ViewOf({1, 2, 3}, 0)});
  EXPECT_TRUE(state.CheckRollback(turn_, 1, /*missed_cut=*/true));
  EXPECT_EQ(state.rollback(), RollbackCheck::kPassed);
  state.OnHeartbeatAccepted(turn_);
  EXPECT_FALSE(state.CheckRollback(turn_, 1, /*missed_cut=*/true));
  EXPECT_EQ(state.rollback(), RollbackCheck::kRolledBack);
}

}  // namespace
}  // namespace gyre
