// Calls through the entry to a real lane and back. This program links no gRPC.
#include "server/entry/entry.h"

#include <future>
#include <gtest/gtest.h>
#include <memory>
#include <string>
#include <vector>

#include "server/entry/unary_calls.h"
#include "server/lane/commit_thread.h"
#include "server/lane/lane_thread.h"
#include "tests/storage/memory_engine.h"

namespace gyre {
namespace {

// The only node of its cluster.
class EntryTest : public testing::Test, public Network, public SlowWatch {
 protected:
  static constexpr NodeId kSelf{1};

  EntryTest() { inbox_.Push(NewLayouts{{*MakeView(FirstLayout({{kSelf, ""}}))}}); }
  void TearDown() override {
    inbox_.Close();
    lane_.Join();
    disk_.Stop();
  }

  void Send(NodeId, LayoutMark, std::vector<Message>) override {}
  void WantLayout(NodeId) override {}
  void Took(std::vector<SlowWork>) override {}
  void Reply(std::vector<Outbox::Reply> replies) override { calls_.Answer(std::move(replies)); }

  // Submits them as one batch, and waits for their results.
  std::vector<CallResult> Ask(std::vector<Entry::Request> requests, const Rights* rights = nullptr) {
    std::vector<std::future<CallResult>> futures;
    entry_.Submit({number_, rights, account_}, std::move(requests),
                  [&](std::span<const Shares::Charge> charges) {
                    std::optional<uint32_t> first;
                    for (const Shares::Charge& charge : charges) {
                      const auto promise = std::make_shared<std::promise<CallResult>>();
                      futures.push_back(promise->get_future());
                      const auto done = [this, promise, charge](CallResult result) {
                        Shares::Answers answers;
                        answers.Add(charge);
                        entry_.shares().Answered(account_, answers, 0);
                        promise->set_value(std::move(result));
                      };
                      const std::optional<uint32_t> place = waiter_->Add(done, /*is_write=*/false);
                      if (!first) first = place;
                    }
                    return first;
                  });
    std::vector<CallResult> results;
    results.reserve(futures.size());
    for (std::future<CallResult>& future : futures) results.push_back(future.get());
    return results;
  }

  static Call Put(const std::string& value) {
    return PutCall{.key = "cart", .value = value, .w = ReplicaCount{ReplicaCount::How::kOne}};
  }
  static Call Get() { return GetCall{.key = "cart", .r = ReplicaCount{ReplicaCount::How::kOne}}; }

  MachineClock clock_;
  LaneInbox inbox_;
  Calls calls_;
  ClusterState state_;
  RpcCounters counters_;
  Admission admission_{{}, clock_, inbox_, calls_};
  Admission::Account account_{/*limited=*/false};
  Entry entry_{clock_, state_, admission_, calls_, counters_};
  const std::shared_ptr<UnaryCalls> waiter_ = std::make_shared<UnaryCalls>();
  const uint64_t number_ = calls_.Add(waiter_);
  MemoryEngine engine_;
  Store store_{engine_};
  LaneStats stats_;
  CommitThread disk_{store_, {.path = "/"}, inbox_};
  LaneThread lane_{
      {.self = kSelf}, ActorClock(kSelf.value, std::nullopt), {clock_, *this, disk_, stats_, *this}, inbox_};
};

TEST_F(EntryTest, GetsWhatWasPut) {
  ASSERT_EQ(Ask({{Put("milk")}}).at(0).status, absl::OkStatus());
  const CallResult got = Ask({{Get()}}).at(0);
  ASSERT_EQ(got.status, absl::OkStatus());
  const std::vector<ReadValue>& values = std::get<GetResult>(got.result).values;
  ASSERT_EQ(values.size(), 1u);
  EXPECT_EQ(values[0].value, "milk");
  EXPECT_EQ(admission_.used(), 0u);
}

TEST_F(EntryTest, ARequestThatIsNoCallLeavesItsNeighboursTheirPlaces) {
  const std::vector<CallResult> results =
      Ask({{Put("milk")}, {absl::InvalidArgumentError("no call")}, {Get()}});
  EXPECT_TRUE(std::holds_alternative<WriteResult>(results.at(0).result));
  EXPECT_EQ(results.at(1).status, absl::InvalidArgumentError("no call"));
  EXPECT_TRUE(std::holds_alternative<GetResult>(results.at(2).result));
  EXPECT_EQ(admission_.used(), 0u);
}

TEST_F(EntryTest, ACallWithoutTheRightChangesNothing) {
  const Rights none;
  EXPECT_EQ(Ask({{Put("milk")}}, &none).at(0).status.code(), absl::StatusCode::kPermissionDenied);
  EXPECT_EQ(counters_.calls_denied.load(), 1u);
  EXPECT_TRUE(std::get<GetResult>(Ask({{Get()}}).at(0).result).values.empty());
}

TEST_F(EntryTest, TheValueFoundIsOnlyForWhoMayRead) {
  const std::vector<std::string> texts = {"shop default write+delete"};
  const absl::StatusOr<Permissions> permissions = Permissions::Parse(texts);
  ASSERT_EQ(permissions.status(), absl::OkStatus());
  const std::vector<CallResult> results = Ask({{Put("milk")},
                                               {Call(PutCall{.key = "cart", .tell_value_found = true})},
                                               {Call(DeleteCall{.key = "cart", .tell_value_found = true})}},
                                              &permissions->Of("shop"));
  EXPECT_EQ(results.at(0).status, absl::OkStatus());
  EXPECT_EQ(results.at(1).status.code(), absl::StatusCode::kPermissionDenied);
  EXPECT_EQ(results.at(2).status.code(), absl::StatusCode::kPermissionDenied);
}

TEST_F(EntryTest, NothingIsSubmittedForAWaiterThatHasEnded) {
  entry_.Submit({number_, nullptr, account_}, {{Put("milk")}},
                [](std::span<const Shares::Charge>) { return std::nullopt; });
  EXPECT_EQ(admission_.used(), 0u);
  EXPECT_TRUE(std::get<GetResult>(Ask({{Get()}}).at(0).result).values.empty());
}

TEST_F(EntryTest, APauseCountsAgainstTheTimeoutsOfWrites) {
  entry_.pauses().Tick(clock_.Read().steady - Seconds(60));
  entry_.pauses().Tick(clock_.Read().steady);
  const ReplicaCount one = {ReplicaCount::How::kOne};
  const auto code = [&](Call call, int64_t timeout_ms) {
    return Ask({{std::move(call), timeout_ms}}).at(0).status.code();
  };
  using enum absl::StatusCode;
  EXPECT_EQ(code(Put("long"), 120'000), kOk);
  EXPECT_EQ(code(Put("no deadline"), 0), kOk);
  EXPECT_EQ(
      code(PutCall{.key = "cart", .value = "limited", .w = one, .timestamp_limit_ms = UINT64_MAX}, 30'000),
      kOk);
  EXPECT_EQ(code(Put("abandoned"), 30'000), kUnavailable);
  EXPECT_EQ(code(DeleteCall{.key = "cart", .w = one}, 30'000), kUnavailable);
  const CallResult got = Ask({{Get(), 30'000}}).at(0);
  ASSERT_EQ(got.status, absl::OkStatus());
  EXPECT_EQ(std::get<GetResult>(got.result).values.at(0).value, "limited");
}

}  // namespace
}  // namespace gyre
