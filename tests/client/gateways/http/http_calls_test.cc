// The order and the deadlines of gyre-http's writes, over a connection that the test answers.
#include <deque>
#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <map>
#include <sys/socket.h>
#include <unistd.h>

#include "client/gateways/http/calls.h"
#include "client/sdk/transport/failover/attempt_history.h"
#include "gyre/connection.h"

namespace gyre::http {
namespace {

using std::chrono::milliseconds;
using testing::ElementsAre;
using testing::HasSubstr;
using testing::IsEmpty;

constexpr uint64_t kLimitMs = 1'000'000;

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

  TimePoint now;
  std::multimap<TimePoint, std::function<void()>> timers;
  std::deque<std::shared_ptr<Exchange>> held;
};

class HttpWrites : public testing::Test {
 protected:
  ~HttpWrites() override {
    node->timers.clear();
    node->held.clear();
    for (const int socket : sockets) close(socket);
  }

  // Returns the gateway's end of a new connection.
  int Connect() {
    int ends[2];
    EXPECT_EQ(socketpair(AF_UNIX, SOCK_STREAM, 0, ends), 0);
    sockets.insert(sockets.end(), {ends[0], ends[1]});
    return ends[0];
  }
  void Leave(int socket) { shutdown(*++std::ranges::find(sockets, socket), SHUT_RDWR); }

  void Ask(const std::string& method, const std::string& path, const std::string& body = "",
           int socket = -1) {
    const HttpRequest request = {method, "/v1/kv/carts/" + path, {}, body, {socket}};
    StartCall(env, ParseCall(request).value(), request, [this](HttpResponse response) {
      statuses.push_back(response.status);
      last_body = response.body.TakePiece();
    });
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
  AttemptHistory& HeldHistory() { return static_cast<ExchangeWithHistory&>(*node->held.at(0)).history(); }
  // The first write ends without an outcome, and the cluster's time reaches its limit after `time_left`.
  void LoseFirst(milliseconds time_left) {
    HeldHistory().limit_ms = kLimitMs;
    HeldHistory().limit_at = node->now + time_left;
    AnswerFirst({.status = absl::UnknownError("outcome unknown")});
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
  std::vector<int> sockets;
  std::vector<int> statuses;
  std::string last_body;
  CallEnv env = {
      .client = Client(node, {}),
      .default_timeout = milliseconds(5000),
      .now = [this] { return node->now; },
      .after = [this](auto time, auto task) { node->timers.emplace(node->now + time, std::move(task)); }};
};

TEST_F(HttpWrites, WhoseCallersWaitRunAtTheSameTime) {
  Ask("PUT", "7", "milk", Connect());
  Ask("PUT", "7", "tea", Connect());
  EXPECT_THAT(HeldValues(), ElementsAre("milk", "tea"));
}

TEST_F(HttpWrites, WaitOnlyForTheAbandonedWritesOfTheirKey) {
  const int impatient = Connect();
  Ask("PUT", "7", "milk", impatient);
  Ask("PUT", "7", "eggs", Connect());
  Leave(impatient);
  Ask("PUT", "7", "tea");
  Ask("PUT", "8", "bread");
  EXPECT_THAT(HeldValues(), ElementsAre("milk", "eggs", "bread"));
  AnswerFirst();
  EXPECT_THAT(HeldValues(), ElementsAre("eggs", "bread", "tea"));
}

TEST_F(HttpWrites, OneWhoseClientHasLeftIsNotStarted) {
  const int first = Connect();
  const int second = Connect();
  Ask("POST", "7?add=1", "", first);
  Leave(first);
  Ask("PUT", "7", "tea", second);
  Leave(second);
  Ask("PUT", "7", "bread");
  AnswerFirst();
  EXPECT_THAT(HeldValues(), ElementsAre("bread"));
  EXPECT_THAT(statuses, testing::UnorderedElementsAre(200, 400));
  EXPECT_EQ(env.order.dropped(), 1U);
}

TEST_F(HttpWrites, OneThatHasWaitedForThreeQuartersOfItsTimeoutIsRefused) {
  const int impatient = Connect();
  Ask("PUT", "7", "milk", impatient);
  Leave(impatient);
  Ask("PUT", "7?timeout=400ms", "tea");
  Pass(milliseconds(299));
  EXPECT_THAT(statuses, IsEmpty());
  Pass(milliseconds(1));
  EXPECT_THAT(statuses, ElementsAre(503));
  AnswerFirst();
  EXPECT_THAT(HeldValues(), IsEmpty());
}

TEST_F(HttpWrites, AfterAnUnknownOutcomeOneIsOrderedAboveItsLimit) {
  Ask("DELETE", "7");
  LoseFirst(milliseconds(250));
  EXPECT_THAT(statuses, ElementsAre(504));
  Ask("PUT", "7", "tea");
  Pass(milliseconds(249));
  EXPECT_THAT(HeldValues(), IsEmpty());
  Pass(milliseconds(1));
  EXPECT_THAT(HeldValues(), ElementsAre("tea"));
  EXPECT_EQ(HeldHistory().given_floor_ms, kLimitMs);
  AnswerFirst();
  Pass(gateway::WriteOrder::kMemory);
  Ask("PUT", "7", "bread");
  EXPECT_EQ(HeldHistory().given_floor_ms, 0U);
}

TEST_F(HttpWrites, ARefusedOneBlocksNothing) {
  Ask("PUT", "7", "milk");
  AnswerFirst({.status = absl::ResourceExhaustedError("full")});
  Ask("PUT", "7", "milk");
  AnswerFirst({.status = absl::ResourceExhaustedError("full")});
  EXPECT_THAT(statuses, ElementsAre(429, 429));
  EXPECT_THAT(last_body, HasSubstr(R"("outcome":"unchanged")"));
}

TEST_F(HttpWrites, ARefusalIsNotRetriedJustBeforeTheDeadline) {
  Ask("PUT", "7?timeout=800ms", "milk");
  Pass(milliseconds(701));
  AnswerFirst({.status = absl::UnavailableError("too few replicas")});
  for (int step = 0; step < 98; ++step) Pass(milliseconds(1));
  EXPECT_THAT(HeldValues(), IsEmpty());
  EXPECT_THAT(statuses, ElementsAre(503));
}

TEST_F(HttpWrites, ARepeatedRequestIsUnknownUntilOneCopySucceeds) {
  const AttemptResult full = {.status = absl::ResourceExhaustedError("full")};
  Ask("PUT", "7", "milk");
  LoseFirst({});
  Ask("PUT", "7", "tea");
  AnswerFirst(full);
  Ask("PUT", "7", "milk");
  AnswerFirst(full);
  EXPECT_THAT(last_body, HasSubstr(R"("outcome":"unknown")"));
  Ask("PUT", "7", "milk");
  AnswerFirst();
  Ask("PUT", "7", "milk");
  AnswerFirst(full);
  EXPECT_THAT(statuses, ElementsAre(504, 429, 504, 200, 429));
}

TEST_F(HttpWrites, ARepeatedRequestIsUnknownWhileItsAbandonedCopyRuns) {
  const int impatient = Connect();
  Ask("PUT", "7", "milk", impatient);
  Leave(impatient);
  Ask("PUT", "7?timeout=400ms", "milk");
  Pass(milliseconds(300));
  EXPECT_THAT(statuses, ElementsAre(504));
}

TEST_F(HttpWrites, ThoseOfOneKeyAreBounded) {
  for (size_t i = 0; i < gateway::WriteOrder::kWritesMax + 1; ++i) Ask("PUT", "7");
  EXPECT_THAT(statuses, ElementsAre(429));
  AnswerFirst();
  Ask("PUT", "7", "tea");
  EXPECT_EQ(HeldValues().back(), "tea");
}

}  // namespace
}  // namespace gyre::http
