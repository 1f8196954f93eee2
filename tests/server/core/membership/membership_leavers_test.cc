// Who has left and is waited for, and for how long.
#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <set>
#include <vector>

#include "server/core/membership/base/leavers.h"

namespace gyre {
namespace {

using testing::ElementsAre;
using testing::IsEmpty;

constexpr NodeId kLeaverA{1};
constexpr NodeId kLeaverB{2};
constexpr Micros kLeftAt = Seconds(7);

TEST(Leavers, AreWaitedForUntilTheyHandedOverAll) {
  Leavers leavers;
  leavers.Left(kLeftAt, kLeaverB);
  leavers.Left(kLeftAt, kLeaverA);
  EXPECT_THAT(leavers.leaving(), ElementsAre(kLeaverA, kLeaverB));
  EXPECT_THAT(leavers.NextToTell(), IsEmpty());
  leavers.HandedOver(kLeftAt, kLeaverA);
  EXPECT_THAT(leavers.leaving(), ElementsAre(kLeaverB));
  EXPECT_THAT(leavers.NextToTell(), ElementsAre(kLeaverA));
  leavers.Left(kLeftAt, kLeaverA);
  EXPECT_THAT(leavers.leaving(), ElementsAre(kLeaverB)) << "once and for all";
}

TEST(Leavers, AnHourAfterTheyWereLastHeardOfTheyAreNot) {
  Leavers leavers;
  leavers.Left(kLeftAt, kLeaverA);
  leavers.Left(kLeftAt, kLeaverB);
  leavers.Heard(kLeftAt + Seconds(100), kLeaverB, /*dropping=*/true);
  leavers.Tick(kLeftAt + Leavers::kPatience - Micros{1});
  EXPECT_THAT(leavers.leaving(), ElementsAre(kLeaverA, kLeaverB));
  leavers.Tick(kLeftAt + Leavers::kPatience);
  EXPECT_THAT(leavers.leaving(), ElementsAre(kLeaverB));
  leavers.Heard(kLeftAt + Leavers::kPatience, kLeaverA, /*dropping=*/true);
  EXPECT_THAT(leavers.leaving(), ElementsAre(kLeaverA, kLeaverB)) << "it is back, with what it has";
}

// A node of the release before says only whether it still drops rows.
TEST(Leavers, WhoHasDroppedAllHasHandedItOver) {
  Leavers leavers;
  leavers.Heard(kLeftAt, kLeaverA, /*dropping=*/false);
  EXPECT_THAT(leavers.leaving(), ElementsAre(kLeaverA)) << "it has not begun";
  leavers.Heard(kLeftAt, kLeaverA, /*dropping=*/true);
  leavers.Heard(kLeftAt, kLeaverA, /*dropping=*/false);
  EXPECT_THAT(leavers.leaving(), IsEmpty());
}

TEST(Leavers, ARestartForgetsNoneOfThem) {
  Leavers before;
  EXPECT_FALSE(before.TakeChanged());
  before.Left(kLeftAt, kLeaverA);
  before.Left(kLeftAt, kLeaverB);
  before.HandedOver(kLeftAt, kLeaverB);
  EXPECT_TRUE(before.TakeChanged());
  EXPECT_FALSE(before.TakeChanged());
  EXPECT_THAT(before.stored(), ElementsAre(StoredLeaver{kLeaverA, false}, StoredLeaver{kLeaverB, true}));
  Leavers after;
  after.Remember(before.stored());
  EXPECT_FALSE(after.TakeChanged());
  EXPECT_THAT(after.leaving(), ElementsAre(kLeaverA));
  EXPECT_EQ(std::ranges::count(after.stored(), StoredLeaver{kLeaverB, /*done=*/true}), 1);
  after.Tick(kLeftAt + Leavers::kPatience);
  EXPECT_THAT(after.leaving(), ElementsAre(kLeaverA)) << "patience begins anew";
  after.Tick(kLeftAt + Leavers::kPatience + Leavers::kPatience);
  EXPECT_THAT(after.stored(), IsEmpty());
}

TEST(Leavers, AreBounded) {
  Leavers leavers;
  for (uint64_t id = 1; id <= Leavers::kMax; ++id) leavers.Left(kLeftAt, NodeId{id});
  leavers.Left(kLeftAt, NodeId{Leavers::kMax + 1});
  EXPECT_EQ(leavers.stored().size(), Leavers::kMax);
  for (uint64_t id = 1; id <= 100; ++id) leavers.HandedOver(kLeftAt, NodeId{id});
  leavers.Left(kLeftAt, NodeId{Leavers::kMax + 1});
  EXPECT_EQ(leavers.stored().size(), Leavers::kMax);
  EXPECT_EQ(leavers.stored().back().node, NodeId{Leavers::kMax + 1});
  // All of them are told of in turn.
  std::set<NodeId> told;
  for (int i = 0; i < 2; ++i) {
    const std::vector<NodeId> some = leavers.NextToTell();
    EXPECT_LE(some.size(), Leavers::kToldMax);
    told.insert(some.begin(), some.end());
  }
  EXPECT_EQ(told.size(), 99u);
}

}  // namespace
}  // namespace gyre
