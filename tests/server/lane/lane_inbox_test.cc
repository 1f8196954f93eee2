// Who takes a lane's turn: the thread that brings an input, or the lane's own.
#include "server/lane/lane_inbox.h"

#include <functional>
#include <future>
#include <gtest/gtest.h>
#include <thread>
#include <vector>

#include "server/lane/machine_clock.h"

namespace gyre {
namespace {

using namespace std::chrono_literals;

// The lane's thread sleeps in one Drain, without a deadline.
class LaneInboxTest : public testing::Test, public LaneInbox::Lender {
 protected:
  LaneInboxTest() {
    drained_ = std::async(std::launch::async, [this] {
      std::vector<Input> inputs;
      inbox_.Drain(Seconds(3600), inputs, this);
      return inputs.size();
    });
  }
  void SetUp() override {
    const Instant give_up = SteadyInstant() + Seconds(60);
    while (!Bring(0)) ASSERT_LT(SteadyInstant(), give_up);
  }
  void TearDown() override { inbox_.Close(); }

  LaneInbox::NextTurn TakeBorrowedTurn(std::vector<Input>& inputs) override {
    turns_.push_back(inputs.size());
    inputs.clear();
    in_turn_();
    return next_;
  }

  // Whether the turn could be borrowed. It asks on a new thread, because that is never saturated.
  bool Bring(size_t inputs, size_t announced = 1, size_t bytes = 0) {
    const auto bring = [&] {
      const LaneInbox::BorrowedTurn turn = inbox_.Borrow(announced, bytes);
      for (size_t i = 0; i < inputs; ++i) inbox_.Push(Drain{});
      return turn.held();
    };
    return std::async(std::launch::async, bring).get();
  }
  void ExpectWokenWith(size_t inputs) {
    ASSERT_EQ(drained_.wait_for(1min), std::future_status::ready);
    EXPECT_EQ(drained_.get(), inputs);
  }

  LaneInbox inbox_;
  std::vector<size_t> turns_;  // the inputs of each borrowed one
  std::function<void()> in_turn_ = [] {};
  LaneInbox::NextTurn next_ = {Seconds(3600), true};
  std::future<size_t> drained_;
};

TEST_F(LaneInboxTest, SmallInputsWakeNobody) {
  EXPECT_TRUE(Bring(1));
  EXPECT_TRUE(Bring(4, 4, LaneInbox::kBorrowedBytesMax));
  EXPECT_EQ(turns_, (std::vector<size_t>{1, 4}));
  EXPECT_GT(inbox_.borrowed_time(), Duration());
  inbox_.Push(Drain{});
  ExpectWokenWith(1);
  EXPECT_FALSE(Bring(1)) << "the lane's thread has the turn";
}

TEST_F(LaneInboxTest, ManyOrLargeInputsAreLeftToItsThread) {
  EXPECT_FALSE(Bring(0, 5));
  EXPECT_FALSE(Bring(0, 1, LaneInbox::kBorrowedBytesMax + 1));
  EXPECT_TRUE(Bring(5));
  ExpectWokenWith(5);
  EXPECT_TRUE(turns_.empty());
}

TEST_F(LaneInboxTest, ATurnAgesOnlyWhileItRuns) {
  EXPECT_EQ(inbox_.turn_age(), Duration());
  in_turn_ = [this] { EXPECT_GT(inbox_.turn_age(), Duration()); };
  EXPECT_TRUE(Bring(1));
  EXPECT_EQ(inbox_.turn_age(), Duration());
  inbox_.Push(Drain{});
  ExpectWokenWith(1);
  EXPECT_GT(inbox_.turn_age(), Duration());
}

TEST_F(LaneInboxTest, TurnsNeverOverlap) {
  in_turn_ = [this] {
    EXPECT_FALSE(inbox_.Borrow(1, 0).held());
    EXPECT_FALSE(Bring(0));
    inbox_.Push(Drain{});
    EXPECT_EQ(drained_.wait_for(20ms), std::future_status::timeout);
  };
  EXPECT_TRUE(Bring(1));
  ExpectWokenWith(1);
  EXPECT_EQ(turns_.size(), 1u);
}

TEST_F(LaneInboxTest, AnEarlierDeadlineWakesItsThread) {
  next_.within = Millis(1);
  EXPECT_TRUE(Bring(1));
  ExpectWokenWith(0);
}

TEST_F(LaneInboxTest, ADeadlineWaitsForABorrowedTurn) {
  next_.within = Millis(100);
  EXPECT_TRUE(Bring(1));
  in_turn_ = [this] { EXPECT_EQ(drained_.wait_for(300ms), std::future_status::timeout); };
  Bring(1);  // on a busy machine the deadline may come first
  EXPECT_EQ(drained_.wait_for(1min), std::future_status::ready);
}

TEST_F(LaneInboxTest, ATurnCanEndTheLending) {
  next_.may_be_borrowed = false;
  EXPECT_TRUE(Bring(1));
  EXPECT_FALSE(Bring(1));
  ExpectWokenWith(1);
}

TEST_F(LaneInboxTest, ClosingWaitsForABorrowedTurn) {
  in_turn_ = [this] {
    inbox_.Close();
    EXPECT_EQ(drained_.wait_for(20ms), std::future_status::timeout);
  };
  EXPECT_TRUE(Bring(1));
  EXPECT_FALSE(Bring(0));
  ExpectWokenWith(0);
}

}  // namespace
}  // namespace gyre
