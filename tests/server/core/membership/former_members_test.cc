// Which former members are awaited, and for how long.
#include "server/core/membership/lifecycle/former_members.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <set>
#include <vector>

namespace gyre {
namespace {

using testing::ElementsAre;
using testing::IsEmpty;
using testing::SizeIs;

constexpr NodeId kLeaverA{1};
constexpr NodeId kLeaverB{2};
constexpr NodeId kOnlyMember{1'000'000};
constexpr Instant kLeftAt{Seconds(7)};
constexpr Duration kPatience = FormerMembers::kPatience;

class FormerMembersTest : public testing::Test {
 protected:
  static NodeInfoValue InfoOf(NodeId node) {
    return {.id = node, .peer_address = ToString(node), .generation = 1, .heartbeat = 1};
  }
  static Now At(Instant time) { return {.steady = time}; }

  // The nodes with the ids 1 to `count` have left.
  void Remove(uint64_t count) {
    Layout layout = FirstLayout({{kOnlyMember}});
    for (uint64_t id = 1; id <= count; ++id) {
      layout.removed.push_back(NodeId{id});
      known.book.Merge(kLeftAt, InfoOf(NodeId{id}), /*forming=*/false);
    }
    known.moves.Begin(*MakeView(layout), nullptr);
    former.OnLayoutsChanged(At(kLeftAt));
  }
  void HearFrom(NodeId node, Instant time) { former.OnHello(At(time), {.known = {InfoOf(node)}}); }
  void HearThatItHandedOver(NodeId node) {
    former.OnHello(At(kLeftAt), {.known = {InfoOf(kOnlyMember)}, .handed_over = {node}});
  }
  Persisted Round(Instant time) {
    MembershipOutbox out;
    former.Round(At(time), out);
    Persisted persisted;
    for (const MembershipOutbox::Persist& each : out.persists) persisted[each.key] = each.value;
    return persisted;
  }
  static std::vector<StoredLeaver> StoredIn(const Persisted& persisted) {
    return *DecodeLeavers(persisted.at(MembershipKey("leavers")));
  }

  Knowledge known{InfoOf(kOnlyMember), /*random_seed=*/1, /*store=*/0};
  FormerMembers former{known};
};

TEST_F(FormerMembersTest, TheyAreAwaitedUntilTheyHaveHandedOver) {
  Remove(2);
  EXPECT_THAT(former.awaited(), ElementsAre(kLeaverA, kLeaverB));
  EXPECT_THAT(former.NextToTell(), IsEmpty());
  HearThatItHandedOver(kLeaverA);
  EXPECT_THAT(former.awaited(), ElementsAre(kLeaverB));
  EXPECT_THAT(former.NextToTell(), ElementsAre(kLeaverA));
  former.OnLayoutsChanged(At(kLeftAt));
  EXPECT_THAT(former.awaited(), ElementsAre(kLeaverB)) << "a later layout does not begin the wait again";
}

TEST_F(FormerMembersTest, TheWaitEndsAnHourAfterTheyWereLastHeard) {
  Remove(2);
  HearFrom(kLeaverB, kLeftAt + Seconds(100));
  Round(kLeftAt + kPatience - Duration(1));
  EXPECT_THAT(former.awaited(), ElementsAre(kLeaverA, kLeaverB));
  Round(kLeftAt + kPatience);
  EXPECT_THAT(former.awaited(), ElementsAre(kLeaverB));
  HearFrom(kLeaverA, kLeftAt + kPatience);
  EXPECT_THAT(former.awaited(), ElementsAre(kLeaverA, kLeaverB)) << "it is back, with its rows";
}

TEST_F(FormerMembersTest, TheStageDecidesWhenTheAddressExpires) {
  Remove(2);
  HearThatItHandedOver(kLeaverB);
  Round(kLeftAt + Seconds(60) - Duration(1));
  EXPECT_TRUE(known.book.nodes().contains(kLeaverB));
  Round(kLeftAt + Seconds(60));
  EXPECT_TRUE(known.book.nodes().contains(kLeaverA));
  EXPECT_FALSE(known.book.nodes().contains(kLeaverB));
  Round(kLeftAt + kPatience);
  EXPECT_FALSE(known.book.nodes().contains(kLeaverA));
}

TEST_F(FormerMembersTest, ARestartForgetsNoneOfThem) {
  Remove(2);
  HearThatItHandedOver(kLeaverB);
  const Persisted persisted = Round(kLeftAt);
  EXPECT_THAT(StoredIn(persisted), ElementsAre(StoredLeaver{kLeaverA, false}, StoredLeaver{kLeaverB, true}));
  EXPECT_THAT(Round(kLeftAt), IsEmpty());

  FormerMembers restarted(known);
  ASSERT_TRUE(restarted.Load(persisted).ok());
  EXPECT_THAT(restarted.NextToTell(), ElementsAre(kLeaverB));
  MembershipOutbox out;
  restarted.Round(At(kLeftAt + kPatience), out);
  EXPECT_THAT(restarted.awaited(), ElementsAre(kLeaverA)) << "the patience begins again";
  EXPECT_THAT(out.persists, IsEmpty());
  restarted.Round(At(kLeftAt + kPatience + kPatience), out);
  ASSERT_THAT(out.persists, SizeIs(1));
  EXPECT_THAT(*DecodeLeavers(out.persists.front().value), IsEmpty());
}

TEST_F(FormerMembersTest, TheirNumberIsBounded) {
  const NodeId last{kStoredLeaversMax + 1};
  Remove(last.value);
  EXPECT_THAT(StoredIn(Round(kLeftAt)), SizeIs(kStoredLeaversMax));
  for (uint64_t id = 1; id <= 100; ++id) HearThatItHandedOver(NodeId{id});
  HearFrom(last, kLeftAt);
  const std::vector<StoredLeaver> stored = StoredIn(Round(kLeftAt));
  ASSERT_THAT(stored, SizeIs(kStoredLeaversMax));
  EXPECT_EQ(stored.back().node, last);
  // Gossip names all that have handed over, in turn.
  std::set<NodeId> told;
  for (int i = 0; i < 2; ++i) {
    const std::vector<NodeId> some = former.NextToTell();
    EXPECT_LE(some.size(), control::Hello::kHandedOverMax);
    told.insert(some.begin(), some.end());
  }
  EXPECT_EQ(told.size(), 99u);
}

}  // namespace
}  // namespace gyre
