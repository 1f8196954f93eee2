// Writers, counters and lock holders that must notice nothing. It prints each thing that one of them notices.
//
// Usage: steady_load HOST:PORT LOCK_SECONDS. It prints "ready", runs until its input ends, and prints its
// counts. The cluster needs a linearizable keyspace "exact".
#include <atomic>
#include <cstdio>
#include <thread>
#include <utility>
#include <vector>

#include "gyre/lock.h"

namespace {

constexpr int kWriters = 8;
constexpr int kCounters = 3;
constexpr int kLocks = 6;

std::atomic<long> calls = 0;
std::atomic<long> noticed = 0;

bool Expect(const std::string& key, const absl::Status& status) {
  ++calls;
  if (!status.ok() && ++noticed <= 20) std::printf("%s: %s\n", key.c_str(), status.ToString().c_str());
  return status.ok();
}

// Each writer has its own keys, from one to thousands, and overwrites them without a context.
void Write(const std::stop_token& stop, gyre::Client client, int writer) {
  const int keys = 1 << (writer * 3 / 2);
  for (int i = 0; !stop.stop_requested(); ++i) {
    const std::string key = "writer" + std::to_string(writer) + "/" + std::to_string(i % keys);
    if (i % 11 == 0) Expect(key, client.Delete(key).status());
    if (!Expect(key, client.Put(key, std::to_string(i)).status())) continue;
    const auto got = client.Get(key);
    if (Expect(key, got.status()) && (got->values.size() != 1 || got->values[0].bytes != std::to_string(i)))
      Expect(key, absl::DataLossError(std::to_string(got->values.size()) +
                                      " value(s), and not just the last one"));
  }
}

void Count(const std::stop_token& stop, gyre::Client client, const std::string& key) {
  for (int64_t sum = 1; !stop.stop_requested(); ++sum) {
    const auto added = client.Add(key, 1);
    if (Expect(key, added.status()) && std::exchange(sum, added->sum) != added->sum)
      Expect(key, absl::DataLossError("a wrong sum"));
  }
}

}  // namespace

int main(int argc, char** argv) {
  if (argc != 3) return 2;
  const auto connect = [&](const char* keyspace) {
    return gyre::Client::Connect({.endpoints = {argv[1]}, .keyspace = keyspace}).value();
  };
  const gyre::Client exact = connect("exact");
  const gyre::LockOptions options = {.ttl = std::chrono::seconds(std::stoi(argv[2]))};
  std::vector<gyre::Lock> locks;
  std::vector<std::jthread> threads;
  locks.reserve(kLocks);
  threads.reserve(kWriters + kCounters);
  for (int i = 0; i < kLocks; ++i)
    locks.push_back(gyre::Lock::Acquire(exact, "lock" + std::to_string(i), options).value());
  for (int i = 0; i < kCounters; ++i) threads.emplace_back(Count, exact, "counter" + std::to_string(i));
  for (int i = 0; i < kWriters; ++i) {
    gyre::Client client = connect("default");
    Expect("first", client.Get("first").status());  // it knows all nodes from here on
    threads.emplace_back(Write, client, i);
  }
  std::puts("ready");
  std::fflush(stdout);
  std::getchar();
  threads.clear();
  for (gyre::Lock& lock : locks) Expect("a lock", lock.Release());
  std::printf("%ld calls, %ld noticed something\n", calls.load(), noticed.load());
  return noticed == 0 ? 0 : 1;
}
