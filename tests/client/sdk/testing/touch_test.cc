// Touch when other calls come between its get and its put, and adds that carry a write id.
#include <gtest/gtest.h>
#include <utility>

#include "gyre/testing/in_memory.h"

namespace {

using namespace std::chrono_literals;
using gyre::testing::Fault;
using gyre::testing::InMemory;

struct Touch : testing::Test {
  // Runs `between` once, after the first get.
  struct Intruder : gyre::Observer {
    void OnCall(const gyre::CallEvent& event) override {
      if (event.kind == "put") ++puts;
      if (event.kind == "get" && between) std::exchange(between, nullptr)();
    }
    std::function<void()> between;
    int puts = 0;
  };

  Touch() {
    EXPECT_TRUE(
        cluster.CreateKeyspace({.name = "exact", .conflict = InMemory::Conflict::kLinearizable}).ok());
    EXPECT_TRUE(other.Put("session", "ada", {.ttl = 1min}).ok());
  }
  static void Ignore(const auto&) {}

  InMemory cluster;
  std::shared_ptr<Intruder> intruder = std::make_shared<Intruder>();
  gyre::Client client = cluster.Connect({.keyspace = "exact", .observer = intruder});
  gyre::Client other = cluster.Connect({.keyspace = "exact"});
};

TEST_F(Touch, RenewsTheExpiry) {
  const gyre::GetResult touched = client.Touch("session", 1h).value();
  EXPECT_EQ(touched.values.at(0).expires_at_ms, cluster.now_ms() + 3'600'000);
  cluster.Advance(59min);
  EXPECT_EQ(other.Get("session")->version(), touched.version());
  cluster.Advance(1min);
  EXPECT_FALSE(client.Touch("session", 1h)->found());
}

TEST_F(Touch, DoesNotUndoADelete) {
  intruder->between = [&] { other.AsyncDelete("session", {}, Ignore<absl::StatusOr<gyre::DeleteResult>>); };
  EXPECT_FALSE(client.Touch("session", 1h)->found());
  EXPECT_FALSE(other.Get("session")->found());
}

TEST_F(Touch, DoesNotUndoAPut) {
  intruder->between = [&] {
    other.AsyncPut("session", "grace", {}, Ignore<absl::StatusOr<gyre::PutResult>>);
  };
  EXPECT_EQ(client.Touch("session", 1h)->values.at(0).bytes, "grace");
  EXPECT_EQ(other.Get("session")->values.at(0).expires_at_ms, cluster.now_ms() + 3'600'000);
}

TEST_F(Touch, IsServedByAConcurrentOne) {
  intruder->between = [&] { other.AsyncTouch("session", 1h, {}, Ignore<absl::StatusOr<gyre::GetResult>>); };
  EXPECT_TRUE(client.Touch("session", 1h)->found());
  EXPECT_EQ(intruder->puts, 1);
}

TEST_F(Touch, RefusesWhatItCannotDo) {
  EXPECT_TRUE(absl::IsInvalidArgument(client.Touch("session", 1h, {.keyspace = "default"}).status()));
  EXPECT_TRUE(absl::IsInvalidArgument(client.Touch("session", 0s).status()));
}

using AddWithId = Touch;

TEST_F(AddWithId, CountsOnceForEachAmount) {
  const gyre::AddOptions options = {.write_id = std::string(16, 'i'),
                                    .first_sent_at_ms = client.ClusterTimeMs()};
  cluster.Fail(Fault::kAnswerLost);
  EXPECT_TRUE(gyre::OutcomeUnknown(client.Add("stock", 5, options).status()));
  cluster.Mend();
  cluster.Fail(Fault::kUnreachable);
  EXPECT_TRUE(gyre::OutcomeUnknown(client.Add("stock", 5, options).status()));
  cluster.Mend();
  EXPECT_EQ(other.Add("stock", 5, options)->sum, 5);
  EXPECT_EQ(other.Add("stock", -2, options)->sum, 3);
  EXPECT_TRUE(absl::IsInvalidArgument(client.Add("stock", 1, {.write_id = options.write_id}).status()));
}

}  // namespace
