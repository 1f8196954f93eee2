// Calls find room, wait for it in line, or are refused in time; and all that was charged is given back.
#include "server/entry/admission.h"

#include <gtest/gtest.h>

namespace gyre {
namespace {

constexpr size_t kBytesMax = 1 << 20;

class AdmissionTest : public testing::Test, protected Clock, protected Waiter {
 protected:
  AdmissionTest() : number_(calls_.Add(std::shared_ptr<Waiter>(std::shared_ptr<void>(), this))) {}

  Now Read() override { return now_; }
  void Answered(std::vector<Outbox::Reply> replies) override {
    for (const Outbox::Reply& reply : replies) {
      EXPECT_EQ(reply.result.status.code(), absl::StatusCode::kResourceExhausted);
      refused_.push_back(Calls::PlaceOf(reply.ticket));
      admission_.Answered(account_, costs_[Calls::PlaceOf(reply.ticket)], 0);
    }
  }

  // A put with ten seconds.
  void Put(size_t value_bytes) { Put(value_bytes, account_); }
  void Put(size_t value_bytes, Admission::Account& account) {
    Submit(PutCall{.key = "k", .value = std::string(value_bytes, 'v')}, account);
  }
  void Submit(Call call, Admission::Account& account) {
    costs_.push_back(admission_.CostOf(call));
    std::vector<Input> calls;
    calls.push_back(ClientCall{Calls::TicketFor(number_, static_cast<uint32_t>(costs_.size() - 1)),
                               std::move(call), now_.steady + Seconds(10), now_.steady});
    admission_.Submit(account, std::move(calls), {&costs_.back(), 1});
  }
  // The places of what the lane was handed since.
  std::vector<uint32_t> Begun() {
    std::vector<Input> inputs;
    inbox_.Drain(Duration(), inputs);
    std::vector<uint32_t> places;
    places.reserve(inputs.size());
    for (const Input& input : inputs) places.push_back(Calls::PlaceOf(std::get<ClientCall>(input).ticket));
    return places;
  }

  using Places = std::vector<uint32_t>;
  Now now_{.steady = Instant(Seconds(1000))};
  LaneInbox inbox_;
  Calls calls_;
  Admission admission_{{.bytes = kBytesMax, .waiting_calls = 3}, *this, inbox_, calls_};
  Admission::Account account_{/*limited=*/false};
  const uint64_t number_;
  std::vector<size_t> costs_;  // by place
  Places refused_;
};

TEST_F(AdmissionTest, CallsWaitInLineForRoom) {
  Put(100'000);
  Put(100'000);
  Put(50'000);  // it would fit, and does not overtake
  EXPECT_EQ(Begun(), Places{0});
  EXPECT_EQ(admission_.waiting(), 2u);
  Put(100);
  EXPECT_EQ(Begun(), Places{3}) << "small calls do not wait behind large ones";
  admission_.Answered(account_, costs_[0], 700);  // answered
  EXPECT_EQ(Begun(), Places{1});
  admission_.Left(account_, 700);
  admission_.Answered(account_, costs_[1], 0);
  EXPECT_EQ(Begun(), Places{2});
  admission_.Answered(account_, costs_[2], 0);
  admission_.Answered(account_, costs_[3], 0);
  EXPECT_EQ(admission_.used(), 0u);
  EXPECT_EQ(refused_, Places{});
}

TEST_F(AdmissionTest, WaitingWatchersKeepNoCallFromItsTurn) {
  for (size_t i = 0; i < ChangesCall::kWaitingMax; ++i) Submit(ChangesCall{}, account_);
  Put(kBytesMax);  // it runs only alone
  EXPECT_EQ(Begun().size(), ChangesCall::kWaitingMax + 1);
}

TEST_F(AdmissionTest, AWatcherThatLeavesItsRepliesUnreadWaits) {
  Admission::Account deaf(/*limited=*/true);
  Submit(ChangesCall{}, deaf);
  admission_.Answered(deaf, costs_[0], kBytesMax / 2);
  Submit(ChangesCall{}, deaf);
  Submit(ChangesCall{}, account_);
  EXPECT_EQ(Begun(), (Places{0, 2}));
  admission_.Left(deaf, kBytesMax / 2);
  EXPECT_EQ(Begun(), Places{1});
}

TEST_F(AdmissionTest, NoSessionTakesItAll) {
  Admission::Account greedy(/*limited=*/true);
  Admission::Account other(/*limited=*/true);
  for (int i = 0; i < 4; ++i) Put(30'000, greedy);  // each costs 0.24 MB: with three it uses more than half
  EXPECT_EQ(Begun(), (Places{0, 1, 2}));
  Put(30'000, other);
  EXPECT_EQ(Begun(), Places{4});
  admission_.Answered(greedy, costs_[0], 0);
  EXPECT_EQ(Begun(), Places{3});
  for (const size_t place : {1, 2, 3}) admission_.Answered(greedy, costs_[place], 0);
  admission_.Answered(other, costs_[4], 0);
  EXPECT_EQ(admission_.used(), 0u);
}

TEST_F(AdmissionTest, OneCallFitsAlways) {
  Put(2 * kBytesMax);
  EXPECT_EQ(Begun(), Places{0});
}

TEST_F(AdmissionTest, WhoWaitedForHalfOfTheTimeIsRefused) {
  for (int i = 0; i < 2; ++i) Put(100'000);
  now_.steady = now_.steady + Seconds(5) - Duration(1);
  admission_.Tick();
  EXPECT_EQ(refused_, Places{});
  now_.steady = now_.steady + Duration(1);
  admission_.Tick();
  EXPECT_EQ(refused_, Places{1});
  EXPECT_EQ(admission_.refused(), 1u);
  EXPECT_EQ(admission_.used(), costs_[0]);
}

TEST_F(AdmissionTest, TheLineHasAnEnd) {
  for (int i = 0; i < 5; ++i) Put(100'000);
  EXPECT_EQ(refused_, Places{4});  // three wait
}

TEST_F(AdmissionTest, WhatWaitsOfOneThatIsGoneIsNotBegun) {
  for (int i = 0; i < 3; ++i) Put(100'000);
  Admission::Account other(/*limited=*/true);
  admission_.Drop(other);
  EXPECT_EQ(refused_, Places{});
  admission_.Drop(account_);
  EXPECT_EQ(refused_, (Places{1, 2}));
  admission_.Answered(account_, costs_[0], 0);
  EXPECT_EQ(Begun(), Places{0});
  EXPECT_EQ(admission_.used(), 0u);
}

TEST_F(AdmissionTest, AtTheEndNobodyWaits) {
  for (int i = 0; i < 3; ++i) Put(100'000);
  EXPECT_EQ(Begun(), Places{0});
  admission_.End();
  Put(100'000);
  EXPECT_EQ(Begun(), (Places{1, 2, 3}));
}

TEST_F(AdmissionTest, TheFirstReplyEndsTheGuessThatValuesAreLarge) {
  const Call get = GetCall{.key = "k"};
  EXPECT_GT(admission_.CostOf(get), 3'000'000u);
  for (int i = 0; i < 4; ++i) Submit(get, account_);
  EXPECT_EQ(Begun(), Places{0});
  admission_.NoteGets(100, 1);
  EXPECT_LT(admission_.CostOf(get), 8u << 10);
  admission_.Answered(account_, costs_[0], 0);
  EXPECT_EQ(Begun(), (Places{1, 2, 3})) << "also for those that wait already";
  for (size_t place = 1; place < 4; ++place) admission_.Answered(account_, costs_[place], 0);
  EXPECT_EQ(admission_.used(), 0u);
}

TEST_F(AdmissionTest, GetsAreChargedForWhatTheLastOnesBrought) {
  const Call get = GetCall{.key = "k"};
  for (int i = 0; i < 200; ++i) admission_.NoteGets(100'000, 1000);
  const size_t small = admission_.CostOf(get);
  EXPECT_LT(small, 8u << 10);
  admission_.NoteGets(1'000'000, 1);
  EXPECT_GT(admission_.CostOf(get), 100'000u);
  for (int i = 0; i < 100; ++i) admission_.NoteGets(1'000'000, 1);
  EXPECT_GT(admission_.CostOf(get), 2'000'000u);
  for (int i = 0; i < 200; ++i) admission_.NoteGets(100, 1);
  EXPECT_EQ(admission_.CostOf(get), small);
}

TEST_F(AdmissionTest, RangesCostHalfAsMuchOnceTheirPagesAreKnownToBeSmall) {
  const Call range = ScanCall{};
  EXPECT_EQ(admission_.CostOf(range), (4u << 20) + 1024);
  admission_.NotePages(4000, 1);
  EXPECT_EQ(admission_.CostOf(range), (2u << 20) + 1024);
}

}  // namespace
}  // namespace gyre
