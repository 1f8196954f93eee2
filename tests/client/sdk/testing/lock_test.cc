// A lock under faults, on a clock that the test moves.
#include "gyre/lock.h"

#include <gtest/gtest.h>
#include <stdexcept>

#include "client/sdk/lock/queue.h"
#include "gyre/testing/in_memory.h"

namespace {

using namespace std::chrono_literals;
using gyre::testing::Fault;
using gyre::testing::InMemory;

// The ttl is long, so that the real time which a test takes does not matter.
struct LockTest : testing::Test {
  LockTest() { EXPECT_TRUE(cluster.CreateKeyspace({"locks", InMemory::Conflict::kLinearizable}).ok()); }
  absl::StatusOr<gyre::Lock> Take() { return gyre::Lock::Acquire(client, "k", {.ttl = 604s, .wait = 0s}); }
  static bool IsPut(const gyre::Request& request) {
    return std::holds_alternative<gyre::PutRequest>(request);
  }
  static bool Reads(const gyre::Request& request, const std::string& key) {
    const auto* const get = std::get_if<gyre::GetRequest>(&request);
    return get != nullptr && get->key == key;
  }
  void AddDeadWaiters(int count) {
    for (int i = 0; i < count; ++i) ASSERT_TRUE(gyre::LockQueue(client, "locks", "k").Join("dead", 0));
  }
  // The front ticket, and the length in nine digits.
  std::string Counter() { return client.Get(kLine)->values.at(0).bytes; }
  static constexpr char kLine[] = ".gyre-queue:k";

  InMemory cluster;
  gyre::Client client = cluster.Connect({.keyspace = "locks"});
};

TEST_F(LockTest, RenewalsKeepTheLockAndItsToken) {
  const gyre::Lock lock = Take().value();
  const uint64_t token = lock.token();
  cluster.Advance(10h);
  EXPECT_TRUE(lock.held());
  EXPECT_EQ(lock.token(), token);
  EXPECT_GT(client.Get("k")->version(), token + 100);
  EXPECT_TRUE(absl::IsAborted(Take().status()));
}

TEST_F(LockTest, AHolderThatIsCutOffIsToldBeforeTheKeyCanExpire) {
  gyre::Lock lock = Take().value();
  const uint64_t expires_ms = client.Get("k")->values.at(0).expires_at_ms;
  uint64_t told_ms = 0;
  const std::stop_callback told(lock.lost(), [&] { told_ms = cluster.now_ms(); });
  cluster.Fail(Fault::kUnreachable);
  cluster.Advance(400s);
  EXPECT_TRUE(lock.held());
  cluster.Advance(300s);
  ASSERT_NE(told_ms, 0u);
  EXPECT_GE(expires_ms - told_ms, 154'000u);  // the notice, and twice the drift
  cluster.Mend();
  const gyre::Lock next = Take().value();
  EXPECT_FALSE(lock.held());
  EXPECT_TRUE(absl::IsAborted(lock.Release()));
  EXPECT_EQ(client.Get("k")->version(), next.token());
}

TEST_F(LockTest, AHolderThatIsRefusedByItsOwnRenewalGoesOn) {
  const gyre::Lock lock = Take().value();
  cluster.Fail(Fault::kAnswerLost, InMemory::kAlways, IsPut);
  cluster.Advance(250s);
  cluster.Mend();
  cluster.Advance(1h);
  EXPECT_TRUE(lock.held());
}

TEST_F(LockTest, AReleaseThatIsRefusedByItsOwnRenewalGoesOn) {
  gyre::Lock lock = Take().value();
  cluster.Fail(Fault::kAnswerLost, InMemory::kAlways, IsPut);
  cluster.Advance(250s);
  EXPECT_TRUE(lock.Release().ok());
  EXPECT_FALSE(client.Get("k")->found());
}

TEST_F(LockTest, AKeyThatSomebodyElseReplacedIsLostAndLeftAlone) {
  gyre::Lock lock = Take().value();
  ASSERT_TRUE(client.Put("k", "other").ok());
  cluster.Advance(210s);
  EXPECT_TRUE(lock.lost().stop_requested());
  EXPECT_TRUE(absl::IsAborted(lock.Release()));
  EXPECT_EQ(client.Get("k")->values.at(0).bytes, "other");
}

TEST_F(LockTest, AWaiterOnlyReadsTheLockAndLeavesTheLineWhenItIsStopped) {
  const gyre::Lock lock = Take().value();
  std::stop_source stop;
  int reads = 0;
  std::vector<std::string> puts;
  cluster.Fail(Fault::kUnreachable, 1, [&](const gyre::Request& request) {
    if (IsPut(request)) puts.push_back(std::get<gyre::PutRequest>(request).key);
    if (Reads(request, "k") && ++reads == 3) stop.request_stop();
    return false;
  });
  EXPECT_TRUE(absl::IsCancelled(gyre::Lock::Acquire(client, "k", {.stop = stop.get_token()}).status()));
  EXPECT_EQ(reads, 3);
  cluster.Mend();
  EXPECT_EQ(puts, std::vector<std::string>{kLine});
  EXPECT_FALSE(client.Get(kLine)->found());
}

TEST_F(LockTest, WhoFindsAFreeLockAndALineGoesToItsEnd) {
  AddDeadWaiters(1);
  EXPECT_TRUE(Take().ok()) << "a single try heeds no line";
  std::string line;
  const auto on_wait = [&](const absl::Status&) {
    line = Counter();
    cluster.Advance(1s);
  };
  EXPECT_TRUE(gyre::Lock::Acquire(client, "k", {.on_wait = on_wait}).ok());
  EXPECT_EQ(line, "1000000002");
  EXPECT_FALSE(client.Get(kLine)->found());
}

TEST_F(LockTest, AWaiterWhoseCallbackThrowsLeavesTheLine) {
  const gyre::Lock lock = Take().value();
  const auto on_wait = [](const absl::Status&) { throw std::runtime_error("no time"); };
  EXPECT_THROW(gyre::Lock::Acquire(client, "k", {.on_wait = on_wait}).IgnoreError(), std::runtime_error);
  EXPECT_FALSE(client.Get(kLine)->found());
}

TEST_F(LockTest, AShortWaitTakesAFreeLockAndRemovesTheFirstWhoLetItLie) {
  AddDeadWaiters(4);
  const auto on_wait = [&](const absl::Status&) { cluster.Advance(2s); };
  EXPECT_TRUE(gyre::Lock::Acquire(client, "k", {.wait = 1900ms, .on_wait = on_wait}).ok());
  EXPECT_EQ(Counter(), "2000000004");
}

TEST_F(LockTest, ALockWorksWithoutItsLine) {
  ASSERT_TRUE(client.Put(kLine, "somebody's data").ok());
  for (const std::string& key : {std::string("k"), std::string(4080, 'k'), std::string(4096, 'k')}) {
    gyre::Lock first = gyre::Lock::Acquire(client, key).value();
    const auto on_wait = [&](const absl::Status&) { first.Release().IgnoreError(); };
    EXPECT_TRUE(gyre::Lock::Acquire(client, key, {.on_wait = on_wait}).ok());
  }
  EXPECT_EQ(client.Get(kLine)->values.at(0).bytes, "somebody's data");
}

TEST_F(LockTest, ALockThatEndsWithinACallbackIsReleased) {
  auto lock = std::make_shared<gyre::Lock>(Take().value());
  cluster.Fail(Fault::kAnswerLost, InMemory::kAlways, IsPut);  // so the version that it knows is old
  cluster.Advance(250s);
  client.AsyncGet("k", {}, [lock = std::move(lock)](const auto&) {});
  ASSERT_TRUE(client.Flush(1min).ok());
  EXPECT_FALSE(client.Get("k")->found());
}

TEST_F(LockTest, WhoIsToldOfTheReleaseMayDestroyTheLock) {
  std::optional<gyre::Lock> lock = Take().value();
  const std::stop_callback told(lock->lost(), [&] { lock.reset(); });
  EXPECT_TRUE(lock->Release().ok());
  EXPECT_FALSE(client.Get("k")->found());
}

}  // namespace
