// Crowds of waiters for a lock, on one thread and in simulated time.
#include <algorithm>
#include <deque>
#include <gtest/gtest.h>
#include <numeric>
#include <random>

#include "client/sdk/lock/waiter.h"
#include "gyre/testing/in_memory.h"

namespace {

using namespace std::chrono_literals;
using gyre::TimePoint;
using gyre::testing::Fault;
using gyre::testing::InMemory;

// Drives each waiter as Lock::Acquire does. Calls take no time, and a watch reports each write at once.
struct LockQueueTest : testing::Test {
  using Numbers = std::vector<int>;
  static constexpr char kCounter[] = ".gyre-queue:k";
  struct Member {
    Member(const gyre::Client& client, const gyre::LockWaiter::Settings& settings)
        : waiter(client, settings) {}
    gyre::LockWaiter waiter;
    TimePoint look_at = {};
    std::string watched = {};
    bool runs = true;
  };

  LockQueueTest() {
    EXPECT_TRUE(cluster.CreateKeyspace({"locks", InMemory::Conflict::kLinearizable}).ok());
    cluster.Fail(Fault::kUnreachable, InMemory::kAlways, [this](const gyre::Request& request) {
      ++calls;
      NoteWrite(request);
      return false;
    });
  }

  // False: it is no write.
  bool NoteWrite(const gyre::Request& request) {
    const size_t before = written.size();
    if (const auto* put = std::get_if<gyre::PutRequest>(&request)) written.push_back(put->key);
    if (const auto* erase = std::get_if<gyre::DeleteRequest>(&request)) written.push_back(erase->key);
    return written.size() > before;
  }
  void Hold(TimePoint::duration time) {
    ASSERT_TRUE(client.Put("k", std::to_string(random()), {.if_absent = true}).ok());
    release_at = now + time;
  }
  void Arrive(int count, const void* connection = nullptr) {
    for (int i = 0; i < count; ++i) {
      members.emplace_back(client, gyre::LockWaiter::Settings{.keyspace = "locks",
                                                              .key = "k",
                                                              .now = [this] { return now; },
                                                              .random = std::ref(random),
                                                              .connection = connection});
      Look(static_cast<int>(members.size()) - 1);
    }
  }
  void Kill(const Numbers& numbers) {
    for (const int each : numbers) members[each].runs = false;
  }
  void Leave(const Numbers& numbers) {
    Kill(numbers);
    for (const int each : numbers) members[each].waiter.Leave(/*has_taken=*/false);
  }
  void Look(int number) {
    Member& member = members[number];
    if (member.waiter.Act(member.waiter.Look().value()) && !client.Get("k")->found()) {
      longest_free = std::max(longest_free, now - released_at);
      Hold(hold);
      served.push_back(number);
      member.runs = false;
      return member.waiter.Leave(/*has_taken=*/true);
    }
    const std::string key = watching ? member.waiter.WatchedKey() : "";
    member.look_at = member.waiter.NextLook(watching);
    if (std::exchange(member.watched, key) == key) return;
    member.waiter.WatchBegan();
    member.look_at = now;
  }
  // Returns how many waiters it has woken.
  int ReportWrites() {
    int woken = 0;
    for (const std::string& key : std::exchange(written, {})) {
      for (Member& each : members) {
        if (!each.runs || each.watched != key || !each.waiter.Changed(client.Get(key).value())) continue;
        each.look_at = now;
        ++woken;
      }
    }
    return woken;
  }
  // Until nobody holds or waits, or for `limit`. Returns the time that has passed.
  std::chrono::milliseconds Play(TimePoint::duration limit = 10min) {
    const TimePoint begun = now;
    const auto due = [](const Member& each) { return each.runs ? each.look_at : TimePoint::max(); };
    for (int steps = 0; steps < 100'000; ++steps) {
      ReportWrites();
      const auto next = std::ranges::min_element(members, {}, due);
      const TimePoint at = std::min(release_at, due(*next));
      if (at != TimePoint::max()) now = std::clamp(at, now, begun + limit);
      if (at > now) return std::chrono::ceil<std::chrono::milliseconds>(now - begun);
      at == release_at ? Release() : Look(static_cast<int>(next - members.begin()));
    }
    ADD_FAILURE() << "the waiters never rest";
    return {};
  }
  void Release() {
    ASSERT_TRUE(client.Delete("k").ok());
    release_at = TimePoint::max();
    released_at = now;
  }
  int Keys() {
    int keys = 0;
    EXPECT_TRUE(client.Scan({}, [&](const gyre::ScanRow&) { return ++keys > 0; }).ok());
    return keys;
  }
  static Numbers From(int first, int end) {
    Numbers numbers(end - first);
    std::iota(numbers.begin(), numbers.end(), first);
    return numbers;
  }

  int calls = 0;
  std::vector<std::string> written;
  InMemory cluster;
  gyre::Client client = cluster.Connect({.keyspace = "locks"});
  std::mt19937_64 random{1};
  bool watching = true;
  TimePoint now;
  TimePoint release_at = TimePoint::max();
  TimePoint released_at;
  TimePoint::duration hold = 1ms;
  TimePoint::duration longest_free = {};
  std::deque<Member> members;
  Numbers served;
};

TEST_F(LockQueueTest, ACrowdIsServedInOrderAtACostThatDoesNotGrow) {
  for (const bool watches : {true, false}) {
    for (const int size : {10, 100, 300}) {
      SCOPED_TRACE(testing::Message() << size << (watches ? " watch" : " poll"));
      watching = watches;
      members.clear();
      served.clear();
      calls = 0;
      Hold(1ms);
      Arrive(size);
      EXPECT_LE(Play().count(), (size + 1) * (watches ? 1 : 100));
      EXPECT_LE(calls / size, 30);
      EXPECT_EQ(served, From(0, size));
      EXPECT_EQ(Keys(), 0);
    }
  }
}

TEST_F(LockQueueTest, ALongHoldCostsAboutAGetASecondEachAndItsReleaseWakesOneWaiter) {
  Hold(1h);
  Arrive(300);
  Play(5s);
  calls = 0;
  Play(20s);
  EXPECT_LE(calls / 20, 330);
  Release();
  EXPECT_EQ(ReportWrites(), 1);
  EXPECT_EQ(Play(), 300ms);
  EXPECT_EQ(served, From(0, 300));
}

TEST_F(LockQueueTest, OfTheWaitersOfOneConnectionOnlyTheForemostLooksOften) {
  Hold(1h);
  Arrive(300, &client);
  Play(5s);
  calls = 0;
  Play(20s);
  EXPECT_LE(calls / 20, 125);
  Release();
  EXPECT_EQ(Play(), 300ms);
  EXPECT_EQ(served, From(0, 300));
}

TEST_F(LockQueueTest, WaitersThatLeaveInAnyOrderDelayNobody) {
  for (int staying = 0; staying < 20; ++staying) {
    members.clear();
    served.clear();
    Hold(1ms);
    Arrive(20);
    Numbers all = From(0, 20);
    std::ranges::shuffle(all, random);
    Leave({all.begin() + staying, all.end()});
    all.resize(staying);
    std::ranges::sort(all);
    EXPECT_EQ(Play().count(), 1 + staying);
    EXPECT_EQ(served, all);
    EXPECT_EQ(Keys(), 0);
  }
}

TEST_F(LockQueueTest, TheFirstDeadWaiterHasHalfASecondAndAllTogetherLessThanOne) {
  for (const auto& [dead, time] : {std::pair(1, 501ms), {2, 626ms}, {3, 751ms}, {4, 876ms}, {1000, 876ms}}) {
    members.clear();
    Hold(1h);
    Arrive(dead);
    Kill(From(0, dead));
    Release();
    Arrive(1);
    EXPECT_EQ(Play().count(), time.count());
    EXPECT_EQ(Keys(), 0);
  }
}

// The lock is released at any moment between two looks, after a long hold or in a moving queue.
TEST_F(LockQueueTest, AnyNumberOfDeadWaitersDelayTheNextHolderByTwoSecondsAtMost) {
  for (int seed = 0; seed < 200; ++seed) {
    SCOPED_TRACE(seed);
    random.seed(seed);
    watching = seed % 3 != 0;
    hold = std::chrono::milliseconds(1 + random() % 400);
    const int before = static_cast<int>(random() % 6);
    const int dead = seed % 50 == 0 ? 300 : 1 + static_cast<int>(random() % 40);
    const int after = seed % 2 == 0 ? 1 : 10;
    const void* const connection = seed % 5 == 0 ? &client : nullptr;
    members.clear();
    served.clear();
    Hold(std::chrono::milliseconds(random() % 3000));
    Arrive(before, connection);
    Arrive(dead);
    Kill(From(before, before + dead));
    if (seed % 7 < 3) Release();
    Arrive(after, connection);
    Play();
    ASSERT_LE(longest_free / 1ms, 2000);
    ASSERT_EQ(std::ssize(served), before + after);
    ASSERT_EQ(Keys(), 0);
  }
}

TEST_F(LockQueueTest, ADeadCrowdIsSkippedAlthoughTheLockIsNeverSeenFree) {
  Hold(1h);
  Arrive(105);
  Kill(From(0, 100));
  for (int i = 0; i < 40; ++i) {
    Release();
    Hold(1h);
    Play(500ms);
  }
  Release();
  Play(0ms);
  EXPECT_EQ(served.size(), 1U);
}

TEST_F(LockQueueTest, UpToThreeDeathsInARowKeepTheOrderOfTheOthers) {
  Hold(10s);
  Arrive(100);
  Kill({0, 40, 41, 42, 70});
  EXPECT_LE(Play().count(), 16'000);
  Numbers living = From(1, 100);
  std::erase_if(living, [](int each) { return (each >= 40 && each <= 42) || each == 70; });
  EXPECT_EQ(served, living);
}

TEST_F(LockQueueTest, APausedWaiterGoesToTheEnd) {
  Hold(1ms);
  Arrive(3);
  Kill({1});
  Play();
  Hold(1s);
  Arrive(2);
  members[1].runs = true;
  Play();
  EXPECT_EQ(served, (Numbers{0, 2, 3, 4, 1}));
  EXPECT_EQ(Keys(), 0);
}

TEST_F(LockQueueTest, ADeadWaiterLosesItsTurnAlthoughOthersJumpTheQueue) {
  Hold(1h);
  Arrive(2);
  Kill({0});
  for (int i = 0; i < gyre::TurnRules::kHoldersMax; ++i) {
    Release();
    Hold(1h);
    Play(1125ms);
  }
  Release();
  EXPECT_EQ(Play(), 1ms);
  EXPECT_EQ(served, Numbers{1});
}

TEST_F(LockQueueTest, AllAreServedWhateverHappensToTheOthersAndToTheQueue) {
  for (int seed = 0; seed < 40; ++seed) {
    SCOPED_TRACE(seed);
    random.seed(seed);
    watching = seed % 4 != 0;
    members.clear();
    Hold(2s);
    Numbers paused;
    for (int step = 0; step < 20; ++step) {
      Arrive(2);
      const int victim = static_cast<int>(random() % members.size());
      const uint64_t fate = members[victim].runs ? random() % 4 : 4;
      if (fate <= 1) Kill({victim});
      if (fate == 1) paused.push_back(victim);
      if (fate == 2) Leave({victim});
      if (random() % 30 == 0) client.Delete(kCounter).IgnoreError();
      Play(std::chrono::milliseconds(random() % 300));
    }
    for (const int each : paused) members[each].runs = true;
    ASSERT_LT(Play().count(), 30'000);
    Arrive(1);
    Play();
    EXPECT_FALSE(client.Get(kCounter)->found());
  }
}

TEST_F(LockQueueTest, ALostAnswerToAnyWriteOfTheQueueCostsNoMoreThanADeadWaiter) {
  for (int lost = 0; lost < 16; ++lost) {
    SCOPED_TRACE(lost);
    int writes = 0;
    cluster.Fail(Fault::kAnswerLost, InMemory::kAlways, [&](const gyre::Request& request) {
      return NoteWrite(request) && written.back() != "k" && writes++ == lost;
    });
    members.clear();
    served.clear();
    Hold(3s);
    Arrive(5);
    Kill({2});
    Play();
    cluster.Mend();
    EXPECT_GT(writes, lost);
    EXPECT_EQ(served.size(), 4U);
    EXPECT_LE(longest_free / 1ms, 2000);
    EXPECT_FALSE(client.Get(kCounter)->found());
  }
}

TEST_F(LockQueueTest, AKeyThatLeavesNoRoomForAPlaceHasNoQueue) {
  EXPECT_TRUE(gyre::LockQueue(client, "locks", std::string(4073, 'k')).Read({}));
  EXPECT_FALSE(gyre::LockQueue(client, "locks", std::string(4074, 'k')).Read({}));
}

TEST_F(LockQueueTest, OfTwoThatSkipTheSameWaiterOnlyOneMovesTheFront) {
  Hold(1h);
  Arrive(5);
  gyre::LockQueue queue(client, "locks", "k");
  const gyre::LockTickets before = queue.Read({}).value();
  Arrive(1);  // a join is no conflict
  EXPECT_TRUE(queue.Skip(before, 1));
  EXPECT_FALSE(queue.Skip(before, 1));
  EXPECT_EQ(queue.Read({})->front, before.front + 1);
  EXPECT_EQ(queue.Read({})->end, before.end + 1);
}

struct TurnRulesTest : testing::Test {
  using Step = gyre::TurnRules::Step;
  TurnRulesTest() { rules.Joined({}, gyre::LockTickets{1, 3}); }
  Step FreeAt(TimePoint::duration time, gyre::LockTickets queue = {1, 3}) {
    return rules.Decide(TimePoint(time), {.lock = gyre::GetResult{}, .queue = queue});
  }
  gyre::TurnRules rules;
};

TEST_F(TurnRulesTest, AnOutageDoesNotCountAgainstTheFirstWaiter) {
  EXPECT_EQ(FreeAt(0s), Step::kWait);
  rules.LookFailed();
  EXPECT_EQ(FreeAt(9s), Step::kWait);
  EXPECT_EQ(FreeAt(9499ms), Step::kWait);
  EXPECT_EQ(FreeAt(9500ms), Step::kSkip);
}

TEST_F(TurnRulesTest, AHolderThatJumpsTheQueueOnlyInterruptsATurn) {
  gyre::GetResult held;
  held.values.emplace_back().version = 1;
  EXPECT_EQ(FreeAt(0s), Step::kWait);
  EXPECT_EQ(rules.Decide(TimePoint(400ms), {.lock = held}), Step::kWait);
  EXPECT_EQ(FreeAt(1000ms), Step::kWait);
  EXPECT_EQ(FreeAt(1099ms), Step::kWait);
  EXPECT_EQ(FreeAt(1100ms), Step::kSkip);
}

TEST_F(TurnRulesTest, ASlowSkipLengthensTheNextTurn) {
  rules.Joined({}, gyre::LockTickets{1, 9});
  EXPECT_EQ(FreeAt(0s, {1, 9}), Step::kWait);
  EXPECT_EQ(FreeAt(500ms, {1, 9}), Step::kSkip);
  rules.Skipped(TimePoint(800ms), gyre::LockTickets{2, 9});
  EXPECT_EQ(FreeAt(1224ms, {2, 9}), Step::kWait);
  EXPECT_EQ(FreeAt(1225ms, {2, 9}), Step::kSkip);
}

TEST_F(TurnRulesTest, AQueueThatCannotBeWrittenKeepsNobodyFromAFreeLock) {
  EXPECT_EQ(FreeAt(0s), Step::kWait);
  for (const auto time : {1s, 2s}) {
    EXPECT_EQ(FreeAt(time), Step::kSkip);
    rules.Skipped(TimePoint(time), std::nullopt);
  }
  EXPECT_EQ(FreeAt(3s), Step::kTake);
  rules = {};
  rules.Joined({}, std::nullopt);
  EXPECT_EQ(FreeAt(250ms), Step::kTake);
}

TEST_F(TurnRulesTest, AWaiterThatIsAlwaysTooSlowStopsQueueing) {
  for (const int64_t front : {10, 20}) {
    EXPECT_EQ(FreeAt(0s, {front, front + 1}), Step::kJoin);
    rules.Joined({}, gyre::LockTickets{front, front + 2});
  }
  EXPECT_EQ(FreeAt(0s, {30, 31}), Step::kTake);
}

}  // namespace
