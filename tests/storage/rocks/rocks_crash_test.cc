// A process that is killed at any moment loses nothing that it acknowledged, and its sums come back exact.
//
// The process is this program with other arguments. It tells a file what it is about to commit and what was
// acknowledged, and goes on with the store of the one that was killed before it. Seed 3 alone:
// --gtest_filter='Seeds/RocksCrash.*/3'.
#include <cstdlib>
#include <cstring>
#include <fcntl.h>
#include <fstream>
#include <gtest/gtest.h>
#include <sched.h>
#include <signal.h>
#include <sys/wait.h>
#include <unistd.h>

#include "tests/storage/expected_store.h"
#include "tests/storage/rocks/rocks_world.h"

namespace gyre {
namespace {

constexpr int kSeeds = 4;
constexpr int kKills = 16;
constexpr uint64_t kBatchesMax = 100'000;  // far more than anyone waits for

// One entry of the file, and of the pipe to whoever is about to kill.
struct Event {
  enum Kind : uint64_t { kStarted, kIntends, kAcknowledged };
  uint64_t kind = kStarted;
  uint64_t number = 0;
};

// What survives this process does so in memory, too: only one batch in four waits for the disk.
Durability DurabilityOf(uint64_t number) { return number % 4 == 0 ? Durability::kDisk : Durability::kMemory; }

struct ChildArguments {
  const char* store;
  const char* events;
  uint64_t seed;
  uint64_t first;  // batch
  int pipe;
};

int CommitUntilKilled(const ChildArguments& arguments) {
  const int file = ::open(arguments.events, O_WRONLY | O_APPEND);
  const auto tell = [&](Event event) {
    return ::write(file, &event, sizeof event) == sizeof event &&
           ::write(arguments.pipe, &event, sizeof event) == sizeof event;
  };
  if (!tell({Event::kStarted, arguments.first})) return 1;
  auto engine = RocksEngine::Open(arguments.store, kSmall);
  if (!engine.ok()) return 2;
  Store store(**engine);
  const auto read = [&](const std::string& key) { return *store.ReadRow(key); };
  for (uint64_t number = arguments.first; number < arguments.first + kBatchesMax; ++number) {
    const NumberedBatch batch = MakeBatch(arguments.seed, number, read);
    if (!tell({Event::kIntends, number})) return 3;
    if (!CommitBatch(store, batch, DurabilityOf(number)).ok()) return 4;
    if (!tell({Event::kAcknowledged, number})) return 5;
    if (number % 40 == 0 && !store.SaveSums().ok()) return 6;
  }
  return 7;
}

class RocksCrash : public testing::TestWithParam<int> {
 protected:
  RocksCrash() { ::close(::open(events_.c_str(), O_WRONLY | O_CREAT | O_EXCL, 0600)); }

  // Starts the process and kills it after so many events and some turns of the scheduler, which spread over
  // what it does between two.
  void StartAndKill(uint64_t events, uint64_t turns) {
    int ends[2];
    ASSERT_EQ(::pipe(ends), 0);
    const std::string seed = std::to_string(GetParam());
    const std::string first = std::to_string(next_number_);
    const std::string pipe = std::to_string(ends[1]);
    const char* const arguments[] = {"child",      "--child",     store_.c_str(), events_.c_str(),
                                     seed.c_str(), first.c_str(), pipe.c_str(),   nullptr};
    const pid_t child = ::fork();
    if (child == 0) {
      // This process has threads, and after fork the child has none of them; so it begins anew.
      ::close(ends[0]);
      ::execv("/proc/self/exe", const_cast<char* const*>(arguments));
      ::_exit(127);
    }
    ASSERT_GT(child, 0);
    ::close(ends[1]);
    Event event;
    while (events > 0 && ::read(ends[0], &event, sizeof event) == sizeof event) --events;
    EXPECT_EQ(events, 0u) << "the child ended before it was killed";
    for (; turns > 0; --turns) ::sched_yield();
    ::kill(child, SIGKILL);
    int status = 0;
    ASSERT_EQ(::waitpid(child, &status, 0), child);
    EXPECT_TRUE(WIFSIGNALED(status)) << "the child ended by itself: " << WEXITSTATUS(status);
    ::close(ends[0]);
  }

  // What was told since the last kill.
  std::vector<Event> NewEvents() {
    std::vector<Event> events;
    Event event;
    std::ifstream file(events_, std::ios::binary);
    file.seekg(static_cast<std::streamoff>(events_read_ * sizeof event));
    while (file.read(reinterpret_cast<char*>(&event), sizeof event)) events.push_back(event);
    EXPECT_EQ(file.gcount(), 0) << "an event is torn";
    events_read_ += events.size();
    return events;
  }

  void ExpectNothingLost() {
    absl::StatusOr<std::unique_ptr<Engine>> engine = RocksEngine::Open(store_, kSmall);
    ASSERT_TRUE(engine.ok()) << engine.status();
    const std::vector<Event> events = NewEvents();
    for (size_t i = 0; i < events.size(); ++i) {
      if (events[i].kind != Event::kIntends) continue;
      const uint64_t number = next_number_++;
      ASSERT_EQ(events[i].number, number);
      const bool acknowledged = i + 1 < events.size();
      const bool there = HasBatch(**engine, number);
      EXPECT_TRUE(there || !acknowledged) << "batch " << number << " was acknowledged and is lost";
      turned_up_ += there && !acknowledged;
      if (!there) continue;
      expected_.Apply(MakeBatch(static_cast<uint64_t>(GetParam()), number,
                                [this](const std::string& key) { return expected_.RowAt(key); }));
    }
    Store store(**engine);
    EXPECT_EQ(expected_.ExpectIs(store), 0u) << "leaves in doubt for no reason";
  }

  TemporaryDirectory directory_;
  const std::string store_ = directory_.path() + "/store";
  const std::string events_ = directory_.path() + "/events";
  uint64_t events_read_ = 0;
  uint64_t next_number_ = 1;
  int turned_up_ = 0;
  ExpectedStore expected_;
};

TEST_P(RocksCrash, WhatWasAcknowledgedIsThereAndSumsAreExact) {
  std::mt19937_64 random(static_cast<uint64_t>(GetParam()));
  for (int kill = 0; kill < kKills && !HasFailure(); ++kill) {
    const uint64_t events = random() % 4 == 0 ? random() % 4 : random() % 200;
    StartAndKill(events, random() % 200);
    ExpectNothingLost();
  }
  RecordProperty("batches", static_cast<int>(next_number_ - 1));
  RecordProperty("turned_up", turned_up_);
  EXPECT_FALSE(HasFailure()) << "seed " << GetParam();
}

INSTANTIATE_TEST_SUITE_P(Seeds, RocksCrash, testing::Range(0, kSeeds));

}  // namespace
}  // namespace gyre

int main(int argc, char** argv) {
  if (argc == 7 && std::strcmp(argv[1], "--child") == 0) {
    const auto number = [&](int place) { return std::strtoull(argv[place], nullptr, 10); };
    return gyre::CommitUntilKilled({.store = argv[2],
                                    .events = argv[3],
                                    .seed = number(4),
                                    .first = number(5),
                                    .pipe = static_cast<int>(number(6))});
  }
  testing::InitGoogleTest(&argc, argv);
  return RUN_ALL_TESTS();
}
