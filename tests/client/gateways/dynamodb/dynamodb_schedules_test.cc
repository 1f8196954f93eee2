// Transactions and streams in random schedules, with deaths, pauses, and unknown and late writes.
// SEEDS=100000 plays more of each kind.
#include <absl/strings/numbers.h>
#include <cstdlib>

#include "tests/client/gateways/dynamodb/play.h"

namespace gyre::dynamodb {
namespace {

using enum Deed;

// One seed: its table, and how badly its fronts fare.
class Schedule {
 public:
  explicit Schedule(uint64_t seed) : world(seed) {}

  Play& Begin(const Play::Setting& setting) { return play_.emplace(world, setting); }
  Play& play() { return *play_; }
  bool Coin() { return world.Below(2) == 0; }

  World::Front& NewFront() {
    World::Front& front = world.AddFront();
    front.latency = world.Pick({100us, 1000us, 3000us});
    front.mishap = [this] { return DrawMishap(); };
    return front;
  }
  // Nothing goes wrong for it, except that one of its first calls takes so long.
  World::Front& FrontThatStalls(std::chrono::microseconds time, uint64_t calls) {
    World::Front& front = world.AddFront();
    front.latency = 200us;
    front.mishap = [time, left = world.Below(calls)]() mutable {
      return Mishap{.stall = left-- == 0 ? time : 0us};
    };
    return front;
  }
  // By a front without faults.
  void AskAfter(std::chrono::microseconds time, Asked request) {
    World::Front& front = world.AddFront();
    front.cluster.after(time,
                        [this, &front, request = std::move(request)] { Spawn(play().Ask(front, request)); });
  }
  void Client(World::Front& front, std::vector<Asked> requests) { Spawn(AskAll(front, std::move(requests))); }
  void Client(std::vector<Asked> requests) { Client(NewFront(), std::move(requests)); }
  void JobAfter(std::chrono::microseconds time, Task<> (Play::*job)(World::Front&)) {
    world.AddFront().cluster.after(time, [this, job] { Job(job); });
  }
  void Job(Task<> (Play::*job)(World::Front&)) {
    World::Front& front = NewFront();
    Spawn(Soon(front, (play().*job)(front)));
  }

  Asked Plain(char key, Deed deed) { return {name_++, {{key, deed}}}; }
  Asked Together(std::map<char, Deed> deeds) { return {name_++, std::move(deeds), true}; }
  Asked Transfer() { return Together({{'x', kAppend}, {'y', kAppend}}); }
  Asked Any() {
    const char key = world.Pick({'x', 'y'});
    if (Coin()) return Plain(key, world.Pick({kGet, kGet, kAppend, kInsert, kIsChanged, kPut, kDelete}));
    const bool is_get = world.Below(3) == 0;
    std::map<char, Deed> deeds;
    for (const char each : world.Pick<std::string_view>({"xy", "xy", "yz", "xyz"}))
      deeds[each] =
          is_get ? kGet : world.Pick({kAppend, kAppend, kAppend, kInsert, kTake, kIsFirst, kIsAbsent});
    return Together(deeds);
  }

  World world;

 private:
  // The stalls outlast others' calls, their patience, a deadline, a stub, and a token.
  Mishap DrawMishap() {
    using enum Mishap::Kind;
    Mishap mishap;
    if (world.Below(100) < stalls_)
      mishap.stall = world.Pick<std::chrono::microseconds>({10ms, 30ms, 2010ms, 3s, 11s, 70s, 12min});
    if (world.Below(100) < unknowns_) mishap.kind = world.Pick({kUnknownDone, kUnknownLater, kUnknownNever});
    if (world.Below(100) < deaths_) mishap.kind = world.Pick({kFrontDies, kRefused});
    return mishap;
  }

  Task<> Soon(World::Front& front, Task<> task) {
    const std::chrono::microseconds time(world.Below(world.Pick<uint64_t>({100, 3000, 15'000})));
    co_await Pause(front.cluster, time);
    co_await task;
  }

  Task<> AskAll(World::Front& front, std::vector<Asked> requests) {
    co_await Soon(front, play().Ask(front, requests.front()));
    for (size_t i = 1; i < requests.size() && !front.is_dead; ++i) co_await play().Ask(front, requests[i]);
  }

  const uint64_t stalls_ = world.Pick<uint64_t>({0, 5, 12});  // per cent of all calls
  const uint64_t unknowns_ = world.Pick<uint64_t>({0, 5, 20});
  const uint64_t deaths_ = world.Pick<uint64_t>({0, 0, 5});
  std::optional<Play> play_;
  char name_ = 'A';
};

void PlaySeeds(uint64_t seeds, const std::function<void(Schedule&)>& cast) {
  const char* const asked = std::getenv("SEEDS");
  ASSERT_TRUE(asked == nullptr || absl::SimpleAtoi(asked, &seeds));
  uint64_t requests = 0;
  uint64_t answered = 0;
  for (uint64_t seed = 1; seed <= seeds; ++seed) {
    Schedule schedule(seed);
    cast(schedule);
    ASSERT_EQ(schedule.play().Verdict(), "") << "seed " << seed;
    for (const Asked& each : schedule.play().history()) {
      if (each.name < 'A' || each.name > 'Z') continue;  // of the start, or of the calm
      ++requests;
      answered += each.answer >= Asked::Answer::kDone ? 1 : 0;
    }
  }
  EXPECT_GT(2 * answered, requests) << "refusing everything would also fit a serial order";
}

TEST(DynamoDbSchedules, AnyRequests) {
  PlaySeeds(250, [](Schedule& s) {
    s.Begin({s.world.Pick({"", "x", "xy", "xyz"}), s.Coin(), s.world.Below(4) == 0, s.Coin()});
    World::Front& shared = s.NewFront();
    s.Client(shared, {s.Transfer()});
    for (int client = 0; client < 3; ++client) {
      World::Front& front = s.Coin() ? shared : s.NewFront();
      s.Client(front, {s.Any(), s.Any()});
    }
  });
}

TEST(DynamoDbSchedules, ARepeatedToken) {
  PlaySeeds(400, [](Schedule& s) {
    s.Begin({"xy"});
    const Asked twice = s.Together({{'x', s.world.Pick({kAppend, kTake})}, {'y', kAppend}});
    s.Client({twice});
    s.Client({twice});
    s.Client({s.Any(), s.Any()});
  });
}

TEST(DynamoDbSchedules, ABlindWriteOverALock) {
  PlaySeeds(700, [](Schedule& s) {
    s.Begin({"xy"});
    s.Client({s.Transfer()});
    s.Client({s.Plain('x', kPut), s.Plain('y', kGet)});
  });
}

// One of x and y is always there.
TEST(DynamoDbSchedules, ItemsThatComeAndGo) {
  PlaySeeds(100, [](Schedule& s) {
    s.Begin({"x"});
    std::vector<Asked> moves;
    for (int i = 0; i < 20; ++i)
      moves.insert(moves.end(), {{'m', {{"yx"[i % 2], kPut}}}, {'m', {{"xy"[i % 2], kDelete}}}});
    World::Front& mover = s.world.AddFront();
    mover.latency = 100us;
    s.Client(mover, moves);
    for (int client = 0; client < 16; ++client) s.AskAfter(0us, s.Together({{'x', kGet}, {'y', kGet}}));
  });
}

// Again one of x and y is always there. Stubs come and go, and readers share the locks of other readers.
TEST(DynamoDbSchedules, AbsentItemsThatOthersLock) {
  PlaySeeds(150, [](Schedule& s) {
    Play& play = s.Begin({.present = "x", .has_stream = s.world.Below(4) == 0});
    std::vector<Asked> moves;
    for (int i = 0; i < 20; ++i)
      moves.insert(moves.end(), {{'m', {{"yx"[i % 2], kPut}}}, {'m', {{"xy"[i % 2], kDelete}}}});
    World::Front& fast = s.world.AddFront();
    fast.latency = 200us;
    s.Client(fast, moves);
    for (int i = 0; i < 40; ++i)
      fast.cluster.after(i * 150us, [&play, &fast, i] { Spawn(play.LockIfAbsent(fast, "xy"[i % 2])); });
    for (int client = 0; client < 10; ++client) {
      const Deed deed = s.world.Pick({kGet, kGet, kIsAbsent});
      s.AskAfter(client * 300us, s.Together({{'x', deed}, {'y', deed}}));
    }
  });
}

// The consumer voids the writer's slot because of the stub. So the stub must outlive the writer's deadline.
TEST(DynamoDbSchedules, AStubUnderASlowWriter) {
  PlaySeeds(40, [](Schedule& s) {
    Play& play = s.Begin({.has_stream = true});
    s.Client(s.FrontThatStalls(s.world.Pick({3s, 9s, 70s}), 7), {s.Plain('x', kInsert)});
    s.AskAfter(30ms, s.Together({{'x', kGet}, {'y', kGet}}));
    Spawn(play.Consume(s.world.AddFront(), 700ms));
  });
}

TEST(DynamoDbSchedules, UpdatesThatReserveTheirItem) {
  PlaySeeds(300, [](Schedule& s) {
    const bool has_stream = s.world.Below(4) != 0;
    Play& play = s.Begin({s.world.Pick({"", "xy"}), !has_stream || s.Coin(), has_stream});
    s.Client(s.world.AddFront(), {s.Transfer(), s.Transfer(), s.Transfer()});
    for (int client = 0; client < 2; ++client)
      s.Client({s.Plain('x', kAppend), s.Plain('x', s.world.Pick({kAppend, kTake}))});
    for (const auto time : {8ms, 16ms}) s.AskAfter(time, s.Together({{'x', kGet}, {'y', kGet}}));
    if (has_stream) Spawn(play.Consume(s.NewFront(), s.world.Pick({5ms, 700ms})));
  });
}

// Such a lock is read again for its release, and may be another's by then.
TEST(DynamoDbSchedules, LocksTooLargeToKeep) {
  PlaySeeds(150, [](Schedule& s) {
    s.Begin({"xy"}).filler_bytes = kSmallRowBytes;
    for (int client = 0; client < 3; ++client) s.Client({s.Transfer(), s.Any()});
  });
}

TEST(DynamoDbSchedules, AReaderThatSleepsUntilTheRecordHasExpired) {
  PlaySeeds(300, [](Schedule& s) {
    s.Begin({.present = "xy", .has_index = true});
    s.AskAfter(0us, s.Transfer());
    for (const char* const keys : {"xy", "yx", "xy", "yx"})
      s.Client(s.FrontThatStalls(12min, 8),
               {s.Plain(keys[0], kGet), s.Plain(keys[1], s.world.Pick({kGet, kIsChanged}))});
  });
}

TEST(DynamoDbSchedules, RecordsThatEndWhileOthersLook) {
  PlaySeeds(600, [](Schedule& s) {
    s.Begin({.present = "xy", .expires = s.world.Below(4) == 0});
    s.Client({s.Transfer()});
    if (s.Coin()) s.Job(&Play::Sweep);
    for (const char* const keys : {"xy", "yx"})
      s.Client({s.Plain(keys[0], s.world.Pick({kGet, kIsChanged})),
                s.Plain(keys[1], s.world.Pick({kGet, kIsChanged}))});
  });
}

TEST(DynamoDbSchedules, WalksOverLocks) {
  PlaySeeds(400, [](Schedule& s) {
    const bool has_index = s.Coin();
    s.Begin({s.world.Pick({"x", "xy"}), has_index});
    s.Client(s.Coin() ? s.NewFront() : s.FrontThatStalls(12min, 16), {s.Transfer()});
    if (s.Coin()) s.Client({s.Any(), s.Any()});
    s.Job(has_index ? &Play::WalkEntries : &Play::AddIndex);
  });
}

TEST(DynamoDbSchedules, WritersAndConsumersOfAStream) {
  PlaySeeds(500, [](Schedule& s) {
    Play& play = s.Begin({.has_stream = true});
    const auto write = [&] {
      const char key = s.world.Pick({'x', 'x', 'x', 'y'});
      const Deed deed = s.world.Pick({kPut, kDelete});
      return s.world.Below(5) == 0 ? s.Together({{key, deed}}) : s.Plain(key, deed);
    };
    World::Front& shared = s.NewFront();
    for (int client = 0; client < 3; ++client) {
      World::Front& front = s.Coin() ? shared : s.NewFront();
      s.Client(front, s.Coin() ? std::vector{write()} : std::vector{write(), write(), write()});
    }
    for (const auto pause : {2ms, 700ms}) {
      if (s.Coin()) Spawn(play.Consume(s.NewFront(), pause));
    }
    s.Job(s.Coin() ? &Play::Copy : &Play::SwitchStreamOff);
  });
}

TEST(DynamoDbSchedules, AConsumerThatLosesPatienceWithAWriter) {
  PlaySeeds(100, [](Schedule& s) {
    Play& play = s.Begin({.present = s.world.Pick({"", "x"}), .has_stream = true});
    s.Client(s.FrontThatStalls(3s, 12), {s.Coin() ? s.Plain('x', kAppend) : s.Together({{'x', kAppend}})});
    s.AskAfter(30ms, s.Plain('y', kPut));
    Spawn(play.Consume(s.world.AddFront(), 700ms));
  });
}

TEST(DynamoDbSchedules, ShardsThatCloseUnderWritersAndConsumers) {
  PlaySeeds(400, [](Schedule& s) {
    Play& play = s.Begin({.has_stream = true, .rolls_over = true});
    s.Client({s.Any(), s.Plain('x', kDelete), s.Plain('x', kAppend)});
    s.Client(s.FrontThatStalls(3s, 8), {s.Plain('y', kAppend)});
    for (const auto time : {0ms, 1100ms, 2200ms}) {
      s.AskAfter(time + 1ms * s.world.Below(30), s.Plain('x', kAppend));
      s.JobAfter(time, &Play::RollOver);
    }
    Spawn(play.RollOver(s.FrontThatStalls(s.world.Pick({20ms, 1500ms}), 6)));
    for (const auto pause : {2ms, 400ms}) Spawn(play.Consume(s.NewFront(), pause));
    Spawn(play.Consume(s.NewFront(), 700ms, /*only_closed=*/true));
    s.JobAfter(s.world.Pick({0ms, 1200ms}), &Play::Copy);
  });
}

TEST(DynamoDbSchedules, EachCallInTurnMeetsEachMishap) {
  using enum Mishap::Kind;
  for (const bool has_stream : {false, true}) {
    for (const Mishap& mishap : {Mishap{kFrontDies},
                                 {kRefused},
                                 {kUnknownDone},
                                 {kUnknownLater, 3s},
                                 {kUnknownNever},
                                 {kNone, 11s}}) {
      int calls = 0;
      for (int unlucky = 0; unlucky <= calls; ++unlucky) {  // the last play has no mishap
        Schedule s(1);
        s.Begin({.present = "xy", .has_index = true, .has_stream = has_stream});
        World::Front& front = s.world.AddFront();
        calls = 0;
        front.mishap = [&] { return calls++ == unlucky ? mishap : Mishap(); };
        s.Client(front, {s.Together({{'x', kAppend}, {'y', kTake}, {'z', kInsert}}), s.Plain('z', kDelete)});
        s.AskAfter(5s, s.Plain('z', kGet));
        ASSERT_EQ(s.play().Verdict(), "")
            << "call " << unlucky << ", mishap " << static_cast<int>(mishap.kind);
      }
      EXPECT_EQ(calls, has_stream ? 40 : 23);
    }
  }
}

TEST(DynamoDbSchedules, TheJudgeRefusesHalfATransactionAndAStaleRead) {
  const Asked transfer = {'T', {{'x', kAppend}, {'y', kAppend}}, true, Asked::Answer::kDone, {}, 1, 4};
  const auto fits = [&](const Contents& seen, uint64_t begun) {
    return SerialOrder::Exists(
        {transfer, {'R', {{'x', kGet}, {'y', kGet}}, true, Asked::Answer::kDone, seen, begun, 6}}, {});
  };
  EXPECT_TRUE(fits({{'x', ""}, {'y', ""}}, 2));
  EXPECT_FALSE(fits({{'x', "T"}, {'y', ""}}, 2));
  EXPECT_FALSE(fits({{'x', ""}, {'y', ""}}, 5));
}

}  // namespace
}  // namespace gyre::dynamodb
