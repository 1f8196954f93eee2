// The order and the deadlines of gyre-http's writes, over a connection that the test answers.
#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <map>
#include <sys/socket.h>
#include <unistd.h>

#include "client/http/calls.h"
#include "gyre/connection.h"

namespace gyre::http {
namespace {

using std::chrono::milliseconds;
using testing::ElementsAre;
using testing::IsEmpty;

constexpr uint64_t kClusterMs = 1'000'000;
constexpr milliseconds kDrift{500};

// One node. Time passes only when the test says so.
struct HeldConnection final : Connection {
  std::optional<PeerId> Pick(const Request&, std::span<const PeerId> avoid) override {
    return avoid.empty() ? std::optional<PeerId>(0) : std::nullopt;
  }
  void Send(PeerId, std::shared_ptr<Exchange> exchange, SendOptions) override {
    held.push_back(std::move(exchange));
  }
  TimePoint Now() override { return now; }
  void RunAt(TimePoint time, std::function<void(Wake)> task) override {
    timers.emplace(time, [task = std::move(task)] { task(Wake::kTime); });
  }
  uint64_t Random() override { return 1; }
  void Shutdown() override {}
  uint64_t NodeTimeAt(TimePoint) override { return kClusterMs; }
  uint64_t Stamp() override { return kClusterMs + 10'000; }  // This machine's clock is fast.
  milliseconds ClockDrift() override { return kDrift; }
  void AskRules(PeerId, const std::string& keyspace,
                const std::function<void(absl::StatusOr<KeyspaceRules>)>& done) override {
    done(KeyspaceRules{keyspace, conflict});
  }

  TimePoint now;
  std::string conflict = "siblings";
  std::multimap<TimePoint, std::function<void()>> timers;
  std::deque<std::shared_ptr<Exchange>> held;
};

class HttpWrites : public testing::Test {
 protected:
  ~HttpWrites() override {
    node->timers.clear();
    node->held.clear();
  }

  void Ask(const std::string& method, const std::string& path, const std::string& body = "", int socket = -1,
           std::optional<std::string> context = {}) {
    const HttpRequest request = {method, "/v1/kv/carts/" + path, {}, body, socket};
    KeyCall call = ParseCall(request).value();
    call.context = std::move(context);
    StartCall(env, std::move(call), request,
              [this](const HttpResponse& response) { statuses.push_back(response.status); });
    Pass({});
  }
  void Pass(milliseconds time) {
    node->now += time;
    while (!node->timers.empty() && node->timers.begin()->first <= node->now)
      node->timers.extract(node->timers.begin()).mapped()();
  }
  void AnswerFirst(AttemptResult result = {.reply = PutResult{}}) {
    const std::shared_ptr<Exchange> first = node->held.at(0);
    node->held.pop_front();
    first->Done(std::move(result));
    Pass({});
  }
  const PutRequest& HeldPut(size_t place = 0) {
    return std::get<PutRequest>(node->held.at(place)->request());
  }
  std::vector<std::string> HeldValues() {
    std::vector<std::string> values(node->held.size());
    for (size_t i = 0; i < values.size(); ++i) values[i] = HeldPut(i).value;
    return values;
  }

  const std::shared_ptr<HeldConnection> node = std::make_shared<HeldConnection>();
  std::vector<int> statuses;
  CallEnv env = {
      .client = Client(node, {}),
      .default_timeout = milliseconds(5000),
      .now = [this] { return node->now; },
      .after = [this](auto time, auto task) { node->timers.emplace(node->now + time, std::move(task)); },
      .run_blocking = [this](auto task) { node->timers.emplace(node->now, std::move(task)); }};
};

TEST_F(HttpWrites, OfOneKeyRunInTheirOrder) {
  Ask("PUT", "7", "milk");
  Ask("PUT", "7", "tea");
  Ask("PUT", "8", "bread");
  EXPECT_THAT(HeldValues(), ElementsAre("milk", "bread"));
  AnswerFirst();
  EXPECT_THAT(HeldValues(), ElementsAre("bread", "tea"));
  EXPECT_THAT(statuses, ElementsAre(200));
}

TEST_F(HttpWrites, OneWhoseClientHasLeftIsNotStarted) {
  int sockets[2];
  ASSERT_EQ(socketpair(AF_UNIX, SOCK_STREAM, 0, sockets), 0);
  Ask("PUT", "7", "milk", sockets[0]);
  Ask("PUT", "7", "tea", sockets[0]);
  Ask("PUT", "7", "bread");
  close(sockets[1]);
  AnswerFirst();
  close(sockets[0]);
  EXPECT_THAT(HeldValues(), ElementsAre("bread"));
  EXPECT_THAT(statuses, ElementsAre(200, 400));
  EXPECT_EQ(env.abandoned_writes, 1U);
}

TEST_F(HttpWrites, WaitingCountsAgainstTheTimeout) {
  Ask("PUT", "7", "milk");
  Ask("PUT", "7?timeout=300ms", "tea");
  Pass(milliseconds(299));
  EXPECT_THAT(statuses, IsEmpty());
  Pass(milliseconds(1));
  EXPECT_THAT(statuses, ElementsAre(503));
  AnswerFirst();
  Ask("PUT", "7", "bread");
  EXPECT_THAT(HeldValues(), ElementsAre("bread"));
}

TEST_F(HttpWrites, AnUnknownOutcomeKeepsTheKeyUntilNoNodeCanApplyIt) {
  Ask("DELETE", "7?timeout=1s");
  Ask("PUT", "7", "tea");
  AnswerFirst({.status = absl::UnknownError("outcome unknown")});
  EXPECT_THAT(statuses, ElementsAre(504));
  Pass(milliseconds(999) + 3 * kDrift);
  EXPECT_THAT(HeldValues(), IsEmpty());
  Pass(milliseconds(1));
  EXPECT_THAT(HeldValues(), ElementsAre("tea"));
}

TEST_F(HttpWrites, OneWithAContextKeepsTheKeyForTheMarginOfTheSdk) {
  Ask("PUT", "7?timeout=1s", "milk", /*socket=*/-1, "context");
  Pass(milliseconds(1000));
  AnswerFirst({.status = absl::DeadlineExceededError("no answer")});
  ASSERT_THAT(statuses, ElementsAre(504));
  Ask("PUT", "7?timeout=10s", "tea");
  Pass(milliseconds(3999) + 3 * kDrift);
  EXPECT_THAT(HeldValues(), IsEmpty());
  Pass(milliseconds(1));
  EXPECT_THAT(HeldValues(), ElementsAre("tea"));
}

TEST_F(HttpWrites, OnlyLinearizableOnesHaveADeadline) {
  Ask("PUT", "7?timeout=1s");
  EXPECT_EQ(HeldPut().not_after_ms, 0U);
  // The keyspace was replaced, as the version in this answer shows.
  node->conflict = "linearizable";
  AnswerFirst({.reply = PutResult{.version = 5}});
  Ask("PUT", "7?timeout=1s");
  EXPECT_EQ(HeldPut().not_after_ms, kClusterMs + 1000 + 500);

  node->conflict = "siblings";
  AnswerFirst({.status = absl::InvalidArgumentError("it needs a linearizable keyspace")});
  EXPECT_EQ(HeldPut().not_after_ms, 0U);
  AnswerFirst({.status = absl::InvalidArgumentError("the value is too large")});
  EXPECT_THAT(statuses, ElementsAre(200, 400));
}

TEST_F(HttpWrites, AddsWaitForPutsButNotForEachOther) {
  node->conflict = "linearizable";
  Ask("PUT", "stock", "0");
  Ask("POST", "stock?add=1");
  Ask("POST", "stock?add=2");
  EXPECT_EQ(node->held.size(), 1U);
  AnswerFirst({.reply = PutResult{.version = 5}});
  EXPECT_EQ(HeldPut(0).delta, 1);
  EXPECT_EQ(HeldPut(1).delta, 2);
}

TEST_F(HttpWrites, TheQueueOfAKeyIsBounded) {
  for (size_t i = 0; i < 1 + WriteOrder::kWaitingMax + 1; ++i) Ask("PUT", "7");
  EXPECT_THAT(statuses, ElementsAre(429));
  Pass(milliseconds(5000));
  Ask("PUT", "7", "tea");  // The expired ones have left the queue.
  AnswerFirst();
  EXPECT_THAT(HeldValues(), ElementsAre("tea"));
  EXPECT_EQ(std::ranges::count(statuses, 503), WriteOrder::kWaitingMax);
}

}  // namespace
}  // namespace gyre::http
