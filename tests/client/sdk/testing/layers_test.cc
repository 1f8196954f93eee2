// Many keys, Flush, stop tokens, typed values and the observer.
#include <deque>
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "gyre/mocks/mock_connection.h"
#include "gyre/testing/in_memory.h"
#include "gyre/typed.h"

namespace {

using namespace std::chrono_literals;
using testing::ElementsAre;

struct Layers : testing::Test {
  using Fault = gyre::testing::Fault;
  // Attempts wait in `sent` until the test answers them.
  gyre::Client Silent() {
    ON_CALL(*mock, Send).WillByDefault([this](auto, auto exchange, auto) {
      const std::lock_guard lock(mutex);
      sent.push_back(std::move(exchange));
      arrived.notify_one();
    });
    return {mock, {}};
  }
  // Waits for one. Returns how many were waiting.
  size_t AnswerFirst(gyre::Reply reply) {
    std::unique_lock lock(mutex);
    arrived.wait(lock, [&] { return !sent.empty(); });
    const size_t waiting = sent.size();
    const std::shared_ptr<gyre::Exchange> first = sent.front();
    sent.pop_front();
    lock.unlock();
    first->Done({.reply = std::move(reply)});
    return waiting;
  }

  gyre::testing::InMemory cluster;
  gyre::Client client = cluster.Connect();
  std::shared_ptr<gyre::mocks::MockConnection> mock =
      std::make_shared<testing::NiceMock<gyre::mocks::MockConnection>>();
  std::mutex mutex;
  std::condition_variable arrived;
  std::deque<std::shared_ptr<gyre::Exchange>> sent;
};

TEST_F(Layers, ManyKeysHaveFewCallsAndBytesUnderWay) {
  for (const auto& [calls, bytes, most] :
       {std::tuple<size_t, size_t, size_t>{4000, 1, 1024}, {100, 1 << 20, 16}}) {
    auto got = std::async(std::launch::async, [&, keys = std::vector<std::string>(calls, "k")] {
      return Silent().GetMany(keys).size();
    });
    for (size_t i = 0; i < calls; ++i)
      ASSERT_LE(AnswerFirst(gyre::GetResult{{{std::string(bytes, 'v')}}}), most);
    EXPECT_EQ(got.get(), calls);
  }
}

TEST_F(Layers, PutsOfOneKeyAreMadeOneAfterTheOther) {
  auto puts =
      std::async(std::launch::async, [&] { return Silent().PutMany({{"k", "1"}, {"k", "2"}, {"k", "3"}}); });
  for (uint64_t i = 1; i <= 3; ++i) EXPECT_EQ(AnswerFirst(gyre::PutResult{.version = i}), 1u);
  EXPECT_EQ(puts.get().at(2)->version, 3u);
}

TEST_F(Layers, ManyKeysAreGivenUpWhenNoNodeAnswers) {
  const auto got = gyre::Client(mock, {}).GetMany(std::vector<std::string>(100'000, "k"));
  EXPECT_THAT(got.front().status().ToString(), testing::HasSubstr("UNAVAILABLE: the mock refuses"));
  EXPECT_THAT(got.back().status().ToString(), testing::HasSubstr("UNAVAILABLE: this key was not sent"));
}

TEST_F(Layers, FlushWaitsForACallAndForThoseThatItsCallbackStarts) {
  gyre::Client silent = Silent();
  silent.AsyncGet("a", {}, [&](const auto&) { silent.StartGet("b"); });
  EXPECT_THAT(silent.Flush(0ms).ToString(), testing::StartsWith("DEADLINE_EXCEEDED: 1 call"));
  auto flushed = std::async(std::launch::async, [&] { return silent.Flush(1min); });
  AnswerFirst(gyre::GetResult{});
  EXPECT_TRUE(absl::IsDeadlineExceeded(silent.Flush(0ms)));
  AnswerFirst(gyre::GetResult{});
  EXPECT_TRUE(flushed.get().ok());
  client.AsyncGet("a", {}, [&](const auto&) { EXPECT_TRUE(absl::IsFailedPrecondition(client.Flush(1s))); });
}

TEST_F(Layers, AStopTokenEndsAScanThatWaitsForAPage) {
  std::stop_source stop;
  gyre::Client silent = Silent();
  auto scan = std::async(std::launch::async, [&] {
    return silent.Scan({.stop = stop.get_token()}, [](const auto&) { return true; });
  });
  std::unique_lock lock(mutex);
  arrived.wait(lock, [&] { return !sent.empty(); });
  stop.request_stop();
  EXPECT_TRUE(absl::IsCancelled(scan.get()));
}

TEST_F(Layers, AfterAStopNothingIsWritten) {
  std::stop_source stop;
  const auto resolve = [&](const auto&) { return stop.request_stop(), std::string("v"); };
  EXPECT_TRUE(absl::IsCancelled(client.Update("k", resolve, {.stop = stop.get_token()})));
  EXPECT_TRUE(absl::IsCancelled(client.StartUpdate("k", resolve, {.stop = stop.get_token()}).get()));
  EXPECT_TRUE(absl::IsCancelled(client.PutMany({{"k", "v"}}, {}, stop.get_token()).at(0).status()));
  EXPECT_FALSE(client.Get("k")->found());
}

TEST_F(Layers, AnErrorIsTheLastRow) {
  ASSERT_EQ(client.PutMany({{"a", "1"}, {"b", "2"}, {"c", "3"}}).size(), 3u);
  std::vector<bool> ok;
  for (const auto& row : client.Rows({.page_rows = 2})) {
    ok.push_back(row.ok());
    cluster.Fail(Fault::kUnreachable);
  }
  EXPECT_THAT(ok, ElementsAre(true, true, false));
}

TEST_F(Layers, TypedValuesAreMergedOnReading) {
  const gyre::Codec<int> codec = {[](std::string_view text) -> absl::StatusOr<int> {
                                    if (text.size() != 1) return absl::DataLossError("no digit");
                                    return text[0] - '0';
                                  },
                                  [](int digit) { return std::to_string(digit); }};
  gyre::TypedClient<int> digits(client, codec, [](int a, int b) { return std::max(a, b); });
  const gyre::TypedResult<int> none = digits.Get("k").value();
  EXPECT_EQ(none.value, std::nullopt);
  for (const int digit : {3, 7, 5}) ASSERT_TRUE(digits.Put("k", digit, {.context = none.context}).ok());
  EXPECT_EQ(digits.Get("k")->value, 7);
  EXPECT_TRUE(absl::IsFailedPrecondition(gyre::TypedClient<int>(client, codec).Get("k").status()));
  ASSERT_TRUE(digits.Update("k", [](std::optional<int> digit) { return digit.value_or(0) + 3; }).ok());
  EXPECT_EQ(client.Get("k")->values.at(0).bytes, "10");
  EXPECT_TRUE(absl::IsDataLoss(digits.Get("k").status()));
}

struct Recorder : gyre::Observer {
  void Add(const char* what, const gyre::CallEvent& event) {
    told.push_back((testing::Message()
                    << what << ' ' << event.attempts << ' ' << event.kind << ' ' << event.keyspace << ' '
                    << event.node << ' ' << event.status.code() << event.slow_request)
                       .GetString());
  }
  void OnAttempt(const gyre::CallEvent& attempt) override { Add("attempt", attempt); }
  void OnCall(const gyre::CallEvent& call) override { Add("call", call); }
  std::vector<std::string> told;
};

TEST_F(Layers, TheObserverIsToldEachAttemptAndEachCallOnce) {
  const auto recorder = std::make_shared<Recorder>();
  gyre::Client observed = cluster.Connect({.hedge_after = 1h, .observer = recorder});
  cluster.Fail(Fault::kAnswerLost, 1);
  ASSERT_TRUE(observed.Put("k", "v").ok());
  EXPECT_EQ(observed.Get("k")->values.size(), 1u);
  EXPECT_THAT(recorder->told,
              ElementsAre("attempt 1 put default in-memory UNAVAILABLE", "attempt 2 put default in-memory OK",
                          "call 2 put default in-memory OK", "attempt 1 get default in-memory OK",
                          "call 1 get default in-memory OK"));
}

TEST_F(Layers, TheObserverIsToldTheIdOfASlowCall) {
  const auto recorder = std::make_shared<Recorder>();
  EXPECT_CALL(*mock, Send).WillOnce([](auto, const auto& exchange, auto) {
    exchange->Done({.reply = gyre::PutResult{}, .slow_request = "7c-01"});
  });
  ASSERT_TRUE(gyre::Client(mock, {.observer = recorder}).Add("k", 1).ok());
  EXPECT_THAT(recorder->told, ElementsAre("attempt 1 add default  OK7c-01", "call 1 add default  OK7c-01"));
}

}  // namespace
