// What a voter may do in each of its states.
#include "server/core/consensus/voting_right.h"

#include <gtest/gtest.h>

#include "tests/server/core/turns.h"

namespace gyre {
namespace {

struct Voter : TurnOfA {
  explicit Voter(VoterState stored, bool refilling = false)
      : replica({}, headroom, ActorClock(kA.value, std::nullopt), {}, {refilling, {}, {}}),
        right(replica, std::move(stored)) {
    layouts.view = ThreeNodes({{.name = "locks", .n = 3, .conflict = ConflictRule::kLinearizable}});
    replica.watermarks().OnWriteBoundLearned();
  }

  std::string RowKeyAt(uint64_t token) const { return RowKeyFloor(view->Keyspace("locks")->id, token); }
  void CatchUpInLowTokens() { right.OnCaughtUpIn(KeySpans({{RowKeyAt(0), RowKeyAt(100)}})); }
  void EndSave(bool ok) { right.OnSaveEnded(std::exchange(out.voter, std::nullopt).value(), ok); }
  // One letter for each right that it has, for a low and a high token.
  std::string Rights() const {
    std::string rights;
    for (const uint64_t token : {uint64_t{1}, uint64_t{200}}) {
      rights += right.CanVoteOn(RowKeyAt(token)) ? 'v' : '-';
      rights += right.CanServe(turn, {.after = RowKeyAt(token), .end = RowKeyAt(token + 1)}) ? 's' : '-';
    }
    return rights + (right.CanVoteEverywhere() ? 'e' : '-');
  }

  Headroom headroom;
  Replica replica;
  VotingRight right;
};

TEST(VotingRight, ReturnsRangeByRangeAndThenOnlyOnceItIsSaved) {
  using enum VotingRight::State;
  Voter voter({.forgot = true});
  const auto now = [&] { return std::pair(voter.right.state(), voter.Rights()); };
  EXPECT_EQ(now(), std::pair(kAbstaining, std::string("-----")));
  voter.CatchUpInLowTokens();
  EXPECT_EQ(now(), std::pair(kInSomeRanges, std::string("vs---")));
  voter.right.OnCaughtUp(voter.turn, Timestamp(77));
  EXPECT_EQ(now(), std::pair(kSaving, std::string("vs-s-")));
  voter.EndSave(/*ok=*/false);
  EXPECT_EQ(now(), std::pair(kSaving, std::string("vs-s-")));
  voter.right.SaveChanges(voter.turn);
  voter.EndSave(/*ok=*/true);
  EXPECT_EQ(now(), std::pair(kVoting, std::string("vsvse")));
  EXPECT_EQ(voter.right.durable(), (VoterState{.reach = Timestamp(77)}));
}

TEST(VotingRight, SavesAReachThatItHeardDuringAnotherSave) {
  Voter voter({});
  voter.right.ExtendReachTo(voter.turn, Timestamp(5));
  EXPECT_FALSE(voter.right.OnReachHeard(voter.turn, kB, {.reach = Timestamp(9)}));
  voter.EndSave(/*ok=*/true);
  voter.right.SaveChanges(voter.turn);
  ASSERT_TRUE(voter.out.voter.has_value());
  voter.EndSave(/*ok=*/true);
  EXPECT_EQ(voter.right.durable().heard.at(kB.value), Timestamp(9));
}

TEST(VotingRight, IsNotUsedBeforeTheConfirmedTimestampsAreKnown) {
  Voter voter({});
  voter.replica.watermarks().OnJoinBegun();
  EXPECT_EQ(voter.Rights(), "-s-s-");
}

TEST(VotingRight, IsNotUsedDuringARefill) {
  Voter voter({}, /*refilling=*/true);
  voter.CatchUpInLowTokens();
  EXPECT_EQ(voter.Rights(), "-s---");
  voter.right.OnCaughtUp(voter.turn, Timestamp());
  EXPECT_EQ(voter.right.state(), VotingRight::State::kVoting);
  EXPECT_EQ(voter.Rights(), "-s-s-");
}

TEST(VotingRight, IsLostAtOnceIfAMemberKnowsAReachThatThisStoreNeverHad) {
  Voter voter({.reach = Timestamp(50)});
  EXPECT_FALSE(voter.right.OnReachHeard(voter.turn, kB, {.of_you = Timestamp(50)}));
  EXPECT_EQ(voter.Rights(), "vsvse");
  EXPECT_TRUE(voter.right.OnReachHeard(voter.turn, kB, {.of_you = Timestamp(51)}));
  EXPECT_EQ(voter.Rights(), "-----");
  voter.right.OnCaughtUp(voter.turn, Timestamp(51));
  EXPECT_EQ(voter.right.state(), VotingRight::State::kSaving);
}

}  // namespace
}  // namespace gyre
