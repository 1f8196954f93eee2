// Many contenders for one lock, or many watchers. watch_test.py judges what it prints.
//
// Usage: crowd HOST:PORT turns N   eight contenders take a lock N times; prints the turns of each
//        crowd HOST:PORT watchers  2,000 watch the key "crowd" until it has a value; prints how each has
//        ended
#include <absl/synchronization/mutex.h>
#include <atomic>
#include <cstdio>
#include <latch>
#include <poll.h>
#include <thread>

#include "gyre/lock.h"

namespace {

// Each takes the lock again as soon as it has released it. False if there was ever a second holder.
bool TakeTurns(const std::string& node, int all_turns) {
  constexpr int kContenders = 8;
  const auto connect = [&] {
    return gyre::Client::Connect({.endpoints = {node}, .keyspace = "exact"}).value();
  };
  std::atomic<int> turns_left = all_turns;
  std::atomic<int> holders = 0;
  std::atomic<uint64_t> token = 0;
  std::atomic<bool> alone = true;
  std::latch connected(kContenders);
  const auto contend = [&] {
    gyre::Client client = connect();
    client.Get("turns").IgnoreError();
    connected.arrive_and_wait();
    int turns = 0;
    for (;; ++turns) {
      const gyre::Lock lock = gyre::Lock::Acquire(client, "turns", {.ttl = std::chrono::minutes(5)}).value();
      if (--turns_left < 0) break;
      if (++holders != 1 || token.exchange(lock.token()) >= lock.token()) alone = false;
      poll(nullptr, 0, 1);  // its work
      --holders;
    }
    std::printf("%d\n", turns);
  };
  std::vector<std::jthread> contenders(kContenders);
  for (std::jthread& each : contenders) each = std::jthread(contend);
  contenders.clear();
  return alone;
}

void WatchTogether(const std::string& node) {
  gyre::Client client =
      gyre::Client::Connect({.endpoints = {node}, .timeout = std::chrono::seconds(60)}).value();
  std::vector<std::jthread> watchers(2000);
  for (std::jthread& each : watchers) {
    each = std::jthread([&] {
      const absl::Status end =
          client.Watch({.key = "crowd"}, [](const gyre::WatchEvent& event) { return !event.state.found(); });
      std::printf("%s\n", end.ToString().c_str());
      std::fflush(stdout);
    });
  }
}

}  // namespace

int main(int argc, char** argv) {
  if (argc < 3) return 2;
  absl::SetMutexDeadlockDetectionMode(
      absl::OnDeadlockCycle::kIgnore);  // one lock that all threads would share
  if (argc == 4) return TakeTurns(argv[1], std::stoi(argv[3])) ? 0 : 1;
  WatchTogether(argv[1]);
  return 0;
}
