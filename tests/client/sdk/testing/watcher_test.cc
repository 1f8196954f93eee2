// The rules of a watcher, on three replicas whose every step the test decides.
#include "client/sdk/watch/watcher.h"

#include <gtest/gtest.h>
#include <list>

namespace gyre {
namespace {

using namespace std::chrono_literals;

// A value is the number of its write. A majority is the first two replicas that are up.
struct WatcherTest : ::testing::Test {
  struct Replica {
    std::map<std::string, int> rows;
    std::vector<std::string> list;
    size_t pushed_out = 0;
    char life = 'a';
    absl::Status refusal;  // of questions
    bool up = true;
    bool lacks_keyspace = false;
    bool slow = false;  // it leaves questions unanswered

    void Stores(const std::string& key, int write) {
      rows[key] = write;
      list.push_back(key);
    }
    void Restarts() { *this = {.rows = rows, .life = static_cast<char>(life + 1)}; }
    void Overflows() {
      list.emplace_back("other");
      pushed_out = list.size();
    }
  };
  static constexpr uint64_t kCounter = 100;

  void SetUp() override {
    for (Replica* each : {&a, &b, &c}) each->Stores("cart", 1);
    ASSERT_EQ(Run(), "reset cart=1 listed");
  }

  // The events of so much time.
  std::string Run(std::chrono::milliseconds time = 1s) {
    std::string told;
    for (const TimePoint end = now + time; now < end; now += 10ms) {
      Step();
      while (const std::optional<WatchEvent> event = watcher.TakeEvent()) {
        told += told.empty() ? "" : " ";
        if (event->kind == WatchEvent::Kind::kReset) told += "reset";
        if (event->kind == WatchEvent::Kind::kListed) told += "listed";
        told += event->key + (event->state.found() ? "=" + event->state.values[0].bytes : "");
      }
    }
    return told;
  }

  void Step() {
    const Watcher::Calls calls = watcher.Advance(now, ClusterMs());
    questions += calls.questions.size();
    cancelled += calls.cancelled.size();
    gets += calls.gets.size();
    for (const auto& question : calls.questions) waiting.emplace_back(now + question.request.wait, question);
    waiting.remove_if([&](const auto& each) { return Answers(each.second, now >= each.first); });
    for (const auto& [id, get] : calls.gets) {
      absl::StatusOr<GetResult> got = Read(get.key, get.r);
      if (!read_failure.ok()) got = read_failure;
      if (get.key.starts_with("lost")) got = absl::UnavailableError("no majority");
      if (get.key.starts_with("hung")) continue;
      late.emplace_back([this, call = id, got] { watcher.Answered(now, call, got); });
    }
    if (calls.page) {
      absl::StatusOr<ScanPage> page = ScanPage{{{"cart", Read("cart", calls.page->request.r).values}}};
      page->next_cursor = next_cursor;
      if (!read_failure.ok()) page = read_failure;
      last_page = [this, call = calls.page->id, page] { watcher.Answered(now, call, page); };
      if (!pages_hang) late.push_back(last_page);
    }
    for (; !reads_are_slow && !late.empty(); late.pop_back()) late.back()();  // the oldest comes last
  }

  bool Answers(const Watcher::Calls::Question& question, bool waited) {
    const ChangesRequest& asked = question.request;
    const Replica& node = nodes[asked.node];
    if (node.slow) return false;
    absl::StatusOr<ChangesReply> reply =
        ChangesReply{.position = node.life + std::to_string(node.list.size()),
                     .at_end = true,
                     .newest_counter = kCounter,
                     .cut_of_all = cut};
    if (!asked.position.empty()) {
      const size_t from = std::stoul(asked.position.substr(1));
      reply->overrun = from < node.pushed_out;
      reply->gap = reply->overrun || asked.position[0] != node.life;
      if (!reply->gap) reply->keys.assign(node.list.begin() + static_cast<ptrdiff_t>(from), node.list.end());
    }
    if (asked.sources_version < sources.version || asked.first_cluster_id != sources.first_cluster_id)
      reply->sources = sources;
    if (node.lacks_keyspace)
      reply = asked.sources_version == 0 ? absl::InvalidArgumentError("unknown")
                                         : absl::UnavailableError("not yet");
    if (!node.refusal.ok()) reply = node.refusal;
    if (!node.up) reply = absl::UnavailableError("down");
    if (reply.ok() && !waited && !reply->gap && reply->keys.empty() && !reply->sources) return false;
    watcher.Answered(now, question.id, reply);
    return true;
  }

  GetResult Read(const std::string& key, const std::optional<Replicas>& r) {
    int wanted = r == Replicas::Quorum() ? 2 : 1;
    int write = 0;
    for (Replica* each : {&a, &b, &c}) {
      if (each->up && wanted-- > 0) write = std::max(write, each->rows[key]);
    }
    const uint64_t expires_at_ms = expiries[key];
    if (write == 0 || (expires_at_ms != 0 && expires_at_ms + clock_lag_ms <= ClusterMs())) return {};
    return {{{.bytes = std::to_string(write), .expires_at_ms = expires_at_ms}}};
  }
  uint64_t ClusterMs() const { return static_cast<uint64_t>(now.time_since_epoch() / 1ms); }
  void Put(const std::string& key, int write, uint64_t ttl_ms) {
    expiries[key] = ttl_ms == 0 ? 0 : ClusterMs() + ttl_ms;
    for (Replica* each : {&a, &b, &c}) each->Stores(key, write);
  }

  std::map<uint64_t, Replica> nodes;
  Replica& a = nodes[1];
  Replica& b = nodes[2];
  Replica& c = nodes[3];
  ChangesReply::Sources sources = {
      .version = 1, .placement = 1, .replicas = 3, .nodes = {1, 2, 3}, .first_cluster_id = 7};
  uint64_t cut = 0;
  std::map<std::string, uint64_t> expiries;
  uint64_t clock_lag_ms = 0;  // of the nodes that answer gets
  bool reads_are_slow = false;
  absl::Status read_failure;
  bool pages_hang = false;
  std::string next_cursor;
  std::function<void()> last_page;  // Delivers it.

  TimePoint now;
  Watcher watcher{{.expiry_bytes = 2 * (Expiries::kBytesPerKey + 1)}, now};  // for two keys of one letter
  std::list<std::pair<TimePoint, Watcher::Calls::Question>> waiting;
  std::vector<std::function<void()>> late;
  size_t questions = 0;
  size_t gets = 0;
  size_t cancelled = 0;
};

TEST_F(WatcherTest, AnIdleOneAsksEachNodeOnceInTenSeconds) {
  questions = 0;
  EXPECT_EQ(Run(100s), "");
  EXPECT_EQ(questions, 30u);
  EXPECT_EQ(gets, 0u);
}

TEST_F(WatcherTest, EveryEntryLeadsToAGetAndOnlyNewsIsTold) {
  for (const std::string key : {"cart", "new"}) {
    c.Stores(key, 2);
    EXPECT_EQ(Run(), "");
    b.Stores(key, 2);
    EXPECT_EQ(Run(), key + "=2");
    a.Stores(key, 2);
    EXPECT_EQ(Run(), "");
  }
  EXPECT_EQ(gets, 6u);
}

TEST_F(WatcherTest, TheEntriesOfAllReplicasShareAGetThatDoesNotWait) {
  for (Replica* each : {&a, &b, &c}) each->Stores("cart", 2);
  EXPECT_EQ(Run(20ms), "cart=2");
  EXPECT_EQ(Run(), "");
  EXPECT_EQ(gets, 1u);
}

TEST_F(WatcherTest, AnEntryDuringAGetLeadsToAnotherAfterIt) {
  reads_are_slow = true;
  c.Stores("cart", 2);
  Run();
  b.Stores("cart", 2);
  Run();
  EXPECT_EQ(gets, 1u);
  reads_are_slow = false;
  EXPECT_EQ(Run(), "cart=2");
}

TEST_F(WatcherTest, AGapStaysOpenUntilTheCutHasPassed) {
  cut = kCounter - 1;
  a.Stores("cart", 2);
  a.Restarts();
  EXPECT_EQ(Run(60s), "");
  b.Stores("cart", 2);
  b.Restarts();
  EXPECT_EQ(Run(), "reset cart=2 listed");
  b.Restarts();
  EXPECT_EQ(Run(), "reset cart=2 listed") << "a reset closes no gap";
  cut = kCounter;
  Run(25s);
  c.Restarts();
  EXPECT_EQ(Run(), "");
}

TEST_F(WatcherTest, AGapStaysOpenUntilEveryListIsRead) {
  c.Stores("cart", 2);
  Run();
  b.slow = true;
  a.Stores("cart", 2);
  b.Stores("cart", 2);
  a.Restarts();
  cut = kCounter;
  EXPECT_EQ(Run(15s), "");
  b.Restarts();
  EXPECT_EQ(Run(), "reset cart=2 listed");
}

TEST_F(WatcherTest, ASilentNodeHasAGap) {
  c.Stores("cart", 2);
  Run();
  b.Stores("cart", 2);
  b.Restarts();
  a.up = false;
  EXPECT_EQ(Run(9s), "");
  EXPECT_EQ(Run(3s), "reset cart=2 listed");
  a.up = true;
  EXPECT_EQ(Run(2s), "reset cart=2 listed") << "and another when it returns";
}

TEST_F(WatcherTest, NoGapClosesWhileANodeIsGivenUp) {
  sources = {
      .version = 2, .placement = 1, .replicas = 3, .nodes = {2, 3}, .given_up = {1}, .first_cluster_id = 7};
  cut = kCounter;
  EXPECT_EQ(Run(60s), "");
  b.Stores("cart", 2);
  b.Restarts();
  EXPECT_EQ(Run(), "reset cart=2 listed");
}

TEST_F(WatcherTest, NewSourcesAreFoundAfterAllWereGivenUp) {
  sources = {.version = 2, .placement = 1, .replicas = 3, .given_up = {4, 5, 6}, .first_cluster_id = 7};
  Run(60s);
  sources = {.version = 3, .placement = 3, .replicas = 3, .nodes = {1, 2, 3}, .first_cluster_id = 7};
  EXPECT_EQ(Run(6s), "reset cart=1 listed");
  EXPECT_EQ(watcher.freshness(), absl::OkStatus());
}

TEST_F(WatcherTest, ARebalanceResetsOnceAtItsEnd) {
  sources = {.version = 2, .placement = 0, .replicas = 3, .nodes = {1, 2, 3, 4}, .first_cluster_id = 7};
  EXPECT_EQ(Run(), "");
  sources.version = sources.placement = 3;
  EXPECT_EQ(Run(60s), "reset cart=1 listed");
}

TEST_F(WatcherTest, WithTwoReplicasEveryGapResets) {
  sources.version = sources.replicas = 2;
  Run();
  a.Restarts();
  EXPECT_EQ(Run(), "reset cart=1 listed");
}

TEST_F(WatcherTest, AResetTellsNothingOlderAfterSomethingNewer) {
  reads_are_slow = true;
  a.Stores("cart", 2);
  Run();
  a.Stores("cart", 3);
  a.Restarts();
  b.Restarts();
  EXPECT_EQ(Run(), "reset");
  a.Stores("cart", 4);
  Run();
  reads_are_slow = false;
  EXPECT_EQ(Run(), "cart=3 listed cart=4");
}

TEST_F(WatcherTest, AGetFromBeforeAResetBringsNoDeletedKeyBack) {
  reads_are_slow = true;
  a.Stores("tea", 1);
  Run();
  a.Stores("tea", 0);
  a.Restarts();
  b.Restarts();
  EXPECT_EQ(Run(), "reset");
  reads_are_slow = false;
  EXPECT_EQ(Run(), "cart=1 listed");
}

TEST_F(WatcherTest, AGetIsRepeatedAndAfterHalfAMinuteTheProgramIsWarned) {
  read_failure = absl::UnavailableError("no majority");
  a.Stores("cart", 2);
  EXPECT_EQ(Run(29s), "");
  read_failure = {};
  EXPECT_EQ(Run(), "cart=2");
  read_failure = absl::UnavailableError("no majority");
  a.Stores("cart", 3);
  EXPECT_EQ(Run(100s), "reset");
  read_failure = {};
  EXPECT_EQ(Run(2s), "cart=3 listed");
}

TEST_F(WatcherTest, OneThatCannotReachMostNodesScansAgainAndAgain) {
  a.refusal = b.refusal = absl::UnavailableError("no route");
  EXPECT_EQ(Run(15s), "reset cart=1 listed");
  a.Stores("cart", 2);
  EXPECT_EQ(Run(5s), "reset cart=2 listed");
}

TEST_F(WatcherTest, OneThatNeverCatchesUpFails) {
  const auto falls_behind = [&] {
    for (Replica* each : {&a, &b, &c}) each->Overflows();
  };
  for (int i = 0; i < 5; ++i) {
    falls_behind();
    EXPECT_EQ(Run(), "reset cart=1 listed") << "it catches up in between";
  }
  for (int i = 0; i < 3; ++i) {
    falls_behind();
    EXPECT_EQ(Run(30ms), "reset cart=1 listed");
  }
  EXPECT_TRUE(watcher.status().ok());
  falls_behind();
  Run();
  EXPECT_TRUE(absl::IsResourceExhausted(watcher.status()));
}

TEST_F(WatcherTest, OneThatANodeKeepsRefusingFails) {
  a.refusal = absl::ResourceExhaustedError("too many");
  Run(7s);
  EXPECT_TRUE(watcher.status().ok());
  Run();
  EXPECT_EQ(watcher.status(), a.refusal);
}

TEST_F(WatcherTest, ANewKeyspaceOfTheSameNameEndsIt) {
  sources.version = sources.keyspace_id = 2;
  Run();
  EXPECT_TRUE(absl::IsInvalidArgument(watcher.status()));
}

TEST_F(WatcherTest, OneThatIsBehindLeavesEntriesWithTheNodes) {
  reads_are_slow = true;
  for (size_t i = 0; i < Watcher::kOwedMax; ++i) a.Stores(std::to_string(i), 1);
  questions = 0;
  Run(20s);
  EXPECT_EQ(gets, Watcher::kGetsMax);
  EXPECT_EQ(questions, 0u);
}

TEST_F(WatcherTest, TwoUnreadListsWarnUntilTheirKeysAreReported) {
  a.refusal = absl::UnavailableError("no route");
  Run(4s);
  EXPECT_TRUE(watcher.freshness().ok());
  b.refusal = a.refusal;
  b.Stores("cart", 2);
  Run(2900ms);
  EXPECT_TRUE(watcher.freshness().ok());
  Run(200ms);
  EXPECT_EQ(watcher.freshness().message(), "the watch may be late: no route");
  a.refusal = b.refusal = {};
  reads_are_slow = true;
  EXPECT_EQ(Run(2s), "");
  EXPECT_FALSE(watcher.freshness().ok());
  reads_are_slow = false;
  EXPECT_EQ(Run(), "cart=2");
  EXPECT_TRUE(watcher.freshness().ok());
}

TEST_F(WatcherTest, NodesThatHangCauseAWarningWithinThirteenSeconds) {
  a.slow = b.slow = true;
  Run(13s);
  EXPECT_FALSE(watcher.freshness().ok());
}

TEST_F(WatcherTest, KeysThatCannotBeReadHoldUpNoOthers) {
  for (size_t i = 0; i < Watcher::kOwedMax; ++i) a.Stores("lost" + std::to_string(i), 1);
  Run(4s);
  EXPECT_EQ(watcher.freshness().message(), "the watch may be late: some keys cannot be read: no majority");
  b.up = c.up = false;
  for (size_t i = 0; i < 2 * Watcher::kGetsMax; ++i) a.Stores("hung" + std::to_string(i), 1);
  Run();
  a.Stores("cart", 2);
  EXPECT_EQ(Run(50ms), "cart=2");
}

TEST_F(WatcherTest, AStalledScanHoldsUpNoChangesAndReportsNothingOlderAfterThem) {
  pages_hang = true;
  c.Stores("tea", 1);
  a.rows["tea"] = 1;
  a.Restarts();
  b.Restarts();
  EXPECT_EQ(Run(4s), "reset tea=1");
  EXPECT_EQ(cancelled, 1u);
  EXPECT_FALSE(watcher.freshness().ok());
  for (Replica* each : {&a, &b}) each->Stores("cart", 0);
  EXPECT_EQ(Run(), "cart") << "the program may still hold it from before the reset";
  last_page();
  EXPECT_EQ(Run(), "listed");
  EXPECT_TRUE(watcher.freshness().ok());
}

TEST_F(WatcherTest, AGetThatAPageOvertakesIsRepeated) {
  read_failure = absl::UnavailableError("no majority");
  a.Restarts();
  b.Restarts();
  EXPECT_EQ(Run(4500ms), "reset");
  read_failure = {};
  reads_are_slow = true;
  a.Stores("cart", 2);
  Run(100ms);
  a.Stores("cart", 3);
  Run();
  ASSERT_EQ(late.size(), 2u);
  reads_are_slow = false;
  EXPECT_EQ(Run(), "cart=3 listed");
}

TEST_F(WatcherTest, AnotherClusterIsFollowedWhateverItsVersion) {
  sources = {
      .version = 1, .placement = 1, .keyspace_id = 9, .replicas = 1, .nodes = {4}, .first_cluster_id = 8};
  a.refusal = b.refusal = c.refusal = absl::UnavailableError("no link");
  EXPECT_EQ(Run(60s), "reset cart=1 listed");
  a.rows["cart"] = 2;
  nodes[4].Stores("cart", 2);
  EXPECT_EQ(Run(), "cart=2");
  EXPECT_TRUE(watcher.freshness().ok());
}

TEST_F(WatcherTest, ALongScanWarnsUntilTheChangesDuringItAreReported) {
  next_cursor = "more";
  a.Restarts();
  b.Restarts();
  EXPECT_EQ(Run(), "reset cart=1");
  a.Stores("tea", 1);
  EXPECT_EQ(Run(60s), "");
  next_cursor.clear();
  EXPECT_EQ(Run(10ms), "listed");
  EXPECT_FALSE(watcher.freshness().ok());
  reads_are_slow = true;
  Run();
  EXPECT_FALSE(watcher.freshness().ok());
  reads_are_slow = false;
  EXPECT_EQ(Run(20ms), "tea=1");
  EXPECT_TRUE(watcher.freshness().ok());
}

TEST_F(WatcherTest, ASlowProgramDoesNotStallAScan) {
  next_cursor = "more";
  a.Restarts();
  b.Restarts();
  EXPECT_EQ(Run(), "reset cart=1");
  now += 10s;
  Run();
  EXPECT_TRUE(watcher.freshness().ok());
  EXPECT_EQ(watcher.Advance(now).again, now + 3s);
  Run(3010ms);
  EXPECT_FALSE(watcher.freshness().ok()) << "that page never came";
}

TEST_F(WatcherTest, AClusterThatWasSetBackIsFollowedAfterHalfAMinute) {
  sources.version = 9;
  Run(5s);
  sources.version = 5;
  sources.nodes = {3, 4, 5};
  for (Replica* each : {&a, &b, &c}) each->Restarts();
  EXPECT_EQ(Run(29s), "reset cart=1 listed");
  EXPECT_EQ(Run(2s), "reset cart=1 listed");
  a.rows["cart"] = 2;
  nodes[4].Stores("cart", 2);
  EXPECT_EQ(Run(60s), "cart=2");
}

TEST_F(WatcherTest, ANodeThatLagsNeitherResetsNorEndsIt) {
  a.up = false;
  for (const uint64_t version : {9u, 5u, 9u, 5u, 9u}) {
    sources.version = version;
    EXPECT_EQ(Run(20s), "");
  }
  nodes[0].lacks_keyspace = true;  // It answers the look-ups.
  Run(20s);
  EXPECT_TRUE(watcher.status().ok());
  nodes[0].refusal = absl::InvalidArgumentError("dropped");
  Run(6s);
  EXPECT_EQ(watcher.status(), nodes[0].refusal);
}

TEST(ToldKeysTest, TheDeleteOfAForgottenKeyIsNews) {
  ToldKeys told(/*complete=*/true);
  for (size_t i = 0; i <= ToldKeys::kKeysMax; ++i) ASSERT_TRUE(told.IsNews(std::to_string(i), {{{"v"}}}));
  EXPECT_FALSE(told.IsNews("1", {{{"v"}}}));
  EXPECT_TRUE(told.IsNews("0", {}));
}

TEST_F(WatcherTest, OneHungReplicaDoesNotHoldUpAListing) {
  c.slow = true;
  ++sources.version;
  ++sources.placement;
  EXPECT_EQ(Run(400ms), "reset");
  EXPECT_EQ(Run(200ms), "cart=1 listed");
}

TEST_F(WatcherTest, ReportsAnExpiryAlsoIfANodesClockIsBehind) {
  Put("x", 1, 2500);
  EXPECT_EQ(Run(2400ms), "x=1");
  EXPECT_EQ(Run(200ms), "x");
  clock_lag_ms = 900;
  Put("y", 1, 2000);
  EXPECT_EQ(Run(2800ms), "y=1");
  EXPECT_EQ(Run(400ms), "y");
}

TEST_F(WatcherTest, AnExpiryThatWasRemovedCostsNoGet) {
  Put("x", 1, 2500);
  EXPECT_EQ(Run(), "x=1");
  Put("x", 2, 0);
  EXPECT_EQ(Run(), "x=2");
  gets = 0;
  EXPECT_EQ(Run(5s), "");
  EXPECT_EQ(gets, 0U);
}

TEST_F(WatcherTest, ResetsWhenAKeyExpiresThatItHadNoRoomFor) {
  Put("x", 1, 4500);
  EXPECT_EQ(Run(), "x=1");
  Put("y", 1, 1500);
  EXPECT_EQ(Run(), "y=1");
  Put("z", 1, 1500);
  EXPECT_EQ(Run(2s), "z=1 y z");
  EXPECT_EQ(Run(), "reset cart=1 listed");
  EXPECT_EQ(Run(10s), "");
}

}  // namespace
}  // namespace gyre
