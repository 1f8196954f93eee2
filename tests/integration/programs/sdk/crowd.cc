// Many contenders for one lock, or many watchers. watch_test.py and lock_queue_test.py run it.
//
// Usage: crowd HOST:PORT turns N   eight contenders take a lock N times; prints the turns of each
//        crowd HOST:PORT once N C  N contenders, which share C clients, each take a lock once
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

// Notices a second holder, and a token that does not rise.
struct Guarded {
  void Use(const gyre::Lock& lock) {
    if (++holders != 1 || token.exchange(lock.token()) >= lock.token()) alone = false;
    poll(nullptr, 0, 1);  // its work
    --holders;
  }
  std::atomic<int> holders = 0;
  std::atomic<uint64_t> token = 0;
  std::atomic<bool> alone = true;
};

// Each takes the lock again as soon as it has released it. False if there was ever a second holder.
bool TakeTurns(const std::string& node, int all_turns) {
  constexpr int kContenders = 8;
  const auto connect = [&] {
    return gyre::Client::Connect({.endpoints = {node}, .keyspace = "exact"}).value();
  };
  std::atomic<int> turns_left = all_turns;
  Guarded guarded;
  std::latch connected(kContenders);
  const auto contend = [&] {
    gyre::Client client = connect();
    client.Get("turns").IgnoreError();
    connected.arrive_and_wait();
    int turns = 0;
    for (;; ++turns) {
      const gyre::Lock lock = gyre::Lock::Acquire(client, "turns", {.ttl = std::chrono::minutes(5)}).value();
      if (--turns_left < 0) break;
      guarded.Use(lock);
    }
    std::printf("%d\n", turns);
  };
  std::vector<std::jthread> contenders(kContenders);
  for (std::jthread& each : contenders) each = std::jthread(contend);
  contenders.clear();
  return guarded.alone;
}

// All begin at the same moment. False if there was ever a second holder.
bool TakeOnce(const std::string& node, int contenders, int client_count) {
  std::vector<gyre::Client> clients;
  for (int i = 0; i < client_count; ++i) {
    clients.push_back(gyre::Client::Connect({.endpoints = {node}, .keyspace = "exact"}).value());
    clients.back().Get("once").IgnoreError();
  }
  Guarded guarded;
  std::latch started(contenders);
  std::vector<std::jthread> threads(contenders);
  for (int i = 0; i < contenders; ++i) {
    threads[i] = std::jthread([&, i] {
      started.arrive_and_wait();
      guarded.Use(
          gyre::Lock::Acquire(clients[i % client_count], "once", {.ttl = std::chrono::minutes(5)}).value());
    });
  }
  threads.clear();
  return guarded.alone;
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
  if (argc == 5) return TakeOnce(argv[1], std::stoi(argv[3]), std::stoi(argv[4])) ? 0 : 1;
  if (argc == 4) return TakeTurns(argv[1], std::stoi(argv[3])) ? 0 : 1;
  WatchTogether(argv[1]);
  return 0;
}
