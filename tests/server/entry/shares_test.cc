// A share stays within its limit, holds up nobody else, and gets back all that it was charged.
#include "server/entry/shares.h"

#include <gtest/gtest.h>

#include "server/core/base/split_mix.h"
#include "server/entry/entry.h"

namespace gyre {
namespace {

class SharesTest : public testing::Test, protected Clock, protected Waiter {
 protected:
  using Places = std::vector<uint32_t>;
  static constexpr size_t kRoomCalls = 16;
  static constexpr size_t kMemoryBytes = 8 << 20;

  SharesTest() {
    Layout layout = FirstLayout({{NodeId{1}, ""}});
    for (const char* const name : {"photos", "phones", "carts"})
      layout = *WithKeyspace(layout, {.name = name});
    state_.SetLayouts({*MakeView(layout)});
    for (int i = 0; i < 9; ++i) accounts_.emplace_back(/*limited=*/i < 8);  // eight sessions, and unary calls
    shares_.SetRules({{"*", "pho*", 1}});
  }
  void TearDown() override {
    for (Begun(); !running_.empty(); Begun()) End(running_.front());
    EXPECT_EQ(open_.size(), 0u);
    EXPECT_EQ(admission_.used(), 0u);
    for (const auto& [keyspace, load] : shares_.LoadByKeyspace())
      EXPECT_EQ(load.charged_bytes + load.waiting_calls, 0u) << keyspace;
  }

  Now Read() override { return now_; }
  void Answered(std::vector<Outbox::Reply> replies) override {
    for (const Outbox::Reply& reply : replies) {
      refusal_ = reply.result.status;
      refused_.push_back(Calls::PlaceOf(reply.ticket));
      End(refused_.back());
    }
  }

  // The node has ten seconds for it. Returns its cost.
  size_t Send(Call call, const std::string& client = "", size_t session = 0) {
    size_t cost = 0;
    entry_.Submit({number_, nullptr, accounts_[session], client}, {{std::move(call), 10'500}},
                  [&](std::span<const Shares::Charge> charges) {
                    cost = charges[0].cost;
                    open_[next_] = {charges[0], session};
                    return next_++;
                  });
    return cost;
  }
  static Call PutInto(const std::string& keyspace, size_t bytes = 100) {
    return PutCall{.keyspace = keyspace, .key = "k", .value = std::string(bytes, 'v')};
  }
  static Call GetFrom(const std::string& keyspace) { return GetCall{.keyspace = keyspace, .key = "k"}; }
  void End(uint32_t place, std::optional<size_t> get_bytes = {}, size_t unread_bytes = 0) {
    const auto [charge, session] = open_.at(place);
    open_.erase(place);
    std::erase(running_, place);
    Shares::Answers answers;
    answers.Add(charge, get_bytes);
    shares_.Answered(accounts_[session], answers, unread_bytes);
  }
  // What the lane was handed since.
  Places Begun() {
    std::vector<Input> inputs;
    inbox_.Drain(Duration(), inputs);
    Places places;
    for (const Input& input : inputs) {
      places.push_back(Calls::PlaceOf(std::get<ClientCall>(input).ticket));
      running_.push_back(places.back());
    }
    return places;
  }
  void Pass(Duration time) { now_.steady = now_.steady + time; }
  Shares::Load LoadOf(const std::string& keyspace) { return shares_.LoadByKeyspace().at(keyspace); }

  Now now_{.steady = Instant(Seconds(1000))};
  LaneInbox inbox_;
  Calls calls_;
  ClusterState state_;
  RpcCounters counters_;
  Admission admission_{{.bytes = kMemoryBytes, .waiting_calls = kRoomCalls}, *this, inbox_, calls_};
  Entry entry_{*this, state_, admission_, calls_, counters_};
  Shares& shares_ = entry_.shares();
  std::deque<Admission::Account> accounts_;
  const uint64_t number_ = calls_.Add(std::shared_ptr<Waiter>(std::shared_ptr<void>(), this));
  uint32_t next_ = 0;
  std::map<uint32_t, std::pair<Shares::Charge, size_t>> open_;
  Places running_;
  Places refused_;
  absl::Status refusal_;
};

TEST_F(SharesTest, OneCallIsLetInAndOthersPassTheRest) {
  const size_t cost = Send(PutInto("photos"));
  Send(PutInto("photos"), "", 1);
  Send(PutInto("photos"), "", 8);
  Send(PutInto("carts"));
  Send(PutInto("phones"));
  Send(PutInto("photos"), "shop");
  Send(ChangesCall{.keyspace = "photos"});
  EXPECT_EQ(Begun(), (Places{0, 3, 4, 5, 6}));
  EXPECT_EQ(LoadOf("photos").charged_bytes, 2 * cost);
  EXPECT_EQ(LoadOf("photos").waiting_calls, 2u);
  End(0, {}, /*unread_bytes=*/1000);
  EXPECT_EQ(Begun(), Places{1}) << "an unread reply holds up no other session";
  admission_.Left(accounts_[0], 1000);
}

TEST_F(SharesTest, TheFirstRuleCounts) {
  shares_.SetRules({{"shop", "*", 1 << 20}, {"*", "default", 1}});
  for (const char* const client : {"shop", "reports"}) {
    Send(PutInto(""), client);
    Send(PutInto("default"), client);
  }
  EXPECT_EQ(Begun(), (Places{0, 1, 2}));
}

TEST_F(SharesTest, AReloadAppliesToCallsThatRunOrWait) {
  for (const char* const keyspace : {"photos", "photos", "carts"}) Send(PutInto(keyspace));
  shares_.SetRules({{"*", "carts", 1}});
  Send(PutInto("carts"));
  EXPECT_EQ(Begun(), (Places{0, 2, 1}));
}

TEST_F(SharesTest, ACallIsRefusedBeforeTheSdkAsksElsewhere) {
  for (int i = 0; i < 2; ++i) Send(PutInto("photos"));
  Pass(Millis(2499));
  shares_.RefuseLate();
  EXPECT_EQ(refused_, Places{});
  Pass(Millis(3));
  shares_.RefuseLate();
  EXPECT_EQ(refused_, Places{1});
  EXPECT_TRUE(absl::IsResourceExhausted(refusal_));
  EXPECT_EQ(LoadOf("photos").refused_calls, 1u);
}

TEST_F(SharesTest, ALateCallIsNotBegun) {
  for (int i = 0; i < 2; ++i) Send(PutInto("photos"));
  EXPECT_EQ(Begun(), Places{0});
  Pass(Seconds(9));
  End(0);
  ASSERT_EQ(Begun(), Places{});
  ASSERT_TRUE(shares_.AwaitLate());
  shares_.RefuseLate();
  EXPECT_EQ(refused_, Places{1});
}

TEST_F(SharesTest, AShareGetsHalfOfTheRoomThatIsLeft) {
  for (const char* const keyspace : {"photos", "phones"}) {
    for (size_t i = 0; i < kRoomCalls; ++i) Send(PutInto(keyspace));
  }
  EXPECT_EQ(LoadOf("photos").waiting_calls, kRoomCalls / 2);
  EXPECT_EQ(LoadOf("phones").waiting_calls, kRoomCalls / 4);
}

TEST_F(SharesTest, ThatHoldsForBytesToo) {
  for (int i = 0; i < 6; ++i) Send(PutInto("photos", 500'000));
  EXPECT_EQ(refused_, Places{5});  // One runs, and four fill 2 MiB.
}

TEST_F(SharesTest, EachShareLearnsTheSizeOfItsOwnGets) {
  shares_.SetRules({{"*", "pho*", 64 << 10}});
  for (const char* const keyspace : {"carts", "photos"}) {
    Send(GetFrom(keyspace));
    End(Begun().at(0), next_ == 1 ? 100 : 500'000);
  }
  for (int i = 0; i < 3; ++i) Send(GetFrom("phones"));
  EXPECT_EQ(Begun(), Places{2});
  End(2, 100);
  EXPECT_EQ(Begun(), (Places{3, 4})) << "also for those that wait already";
  EXPECT_EQ(Send(GetFrom("carts")), 4097u);
  EXPECT_EQ(Send(GetFrom("phones")), 4097u);
  EXPECT_EQ(Send(GetFrom("photos")), 1'501'025u);
}

TEST_F(SharesTest, ASessionThatIsGoneLosesOnlyItsOwnCalls) {
  for (const size_t session : {0, 0, 1, 0}) Send(PutInto("photos"), "", session);
  shares_.Drop(accounts_[0]);
  EXPECT_EQ(refused_, (Places{1, 3}));
}

TEST_F(SharesTest, AStopSendsWaitingCallsElsewhere) {
  for (int i = 0; i < 2; ++i) Send(PutInto("photos"));
  shares_.End();
  Send(PutInto("photos"));
  EXPECT_EQ(refused_, (Places{1, 2}));
  EXPECT_TRUE(absl::IsUnavailable(refusal_));
  EXPECT_FALSE(shares_.AwaitLate());
}

TEST_F(SharesTest, AKeyspaceWithoutALimitIsMeasuredAndOneThatDoesNotExistIsNot) {
  const size_t cost = Send(PutInto("carts", 1 << 20));
  Send(PutInto("carts", 1 << 20));
  Send(PutInto("phoney"));
  EXPECT_EQ(LoadOf("carts").charged_bytes, cost);
  EXPECT_EQ(LoadOf("carts").waiting_calls, 1u);
  EXPECT_EQ(open_.at(2).first.share, nullptr);
}

TEST_F(SharesTest, EightSessionsAndUnaryCallsExceedTheLimitByLessThanOneCall) {
  constexpr size_t kLimit = 256 << 10;
  shares_.SetRules({{"*", "pho*", kLimit}});
  SplitMix random(1);
  std::map<uint32_t, size_t> photos;  // the cost of each
  size_t most = 0;
  for (int step = 0; step < 4000; ++step) {
    const size_t session = random.Below(accounts_.size());
    const uint64_t what = random.Below(100);
    if (const uint32_t place = next_; what < 35) {
      photos[place] = Send(PutInto("photos", random.Below(10'000)), "", session);
    } else if (what < 50) {
      Send(what < 45 ? GetFrom("phones") : PutInto("carts", random.Below(500'000)), "", session);
    } else if (what < 98) {
      if (!running_.empty()) End(running_[random.Below(running_.size())], random.Below(100'000));
    } else {
      shares_.Drop(accounts_[session]);
    }
    Pass(Millis(40));
    entry_.Tick();
    shares_.RefuseLate();
    Begun();
    size_t sum = 0, largest = 0;
    for (const uint32_t place : running_) {
      sum += photos[place];
      largest = std::max(largest, photos[place]);
    }
    ASSERT_LT(sum - largest, kLimit) << "step " << step;
    most = std::max(most, sum);
  }
  EXPECT_GE(most, kLimit);
  shares_.End();
}

}  // namespace
}  // namespace gyre
