// Takes one lock again and again, and prints what it does. tests/campaign/locks.py judges the lines.
//
// Usage: lock_holder HOST:PORT SEED. A line is WHAT TOKEN NANOSECONDS, by the machine's monotonic clock.
#include <cinttypes>
#include <cstdio>
#include <poll.h>
#include <random>

#include "gyre/lock.h"

namespace {

using Clock = std::chrono::steady_clock;

void Say(const char* what, uint64_t token, Clock::time_point time) {
  std::printf("%s %" PRIu64 " %" PRId64 "\n", what, token, time.time_since_epoch().count());
  std::fflush(stdout);
}

}  // namespace

int main(int argc, char** argv) {
  if (argc != 3) return 2;
  const gyre::Client client = gyre::Client::Connect({.endpoints = {argv[1]}, .keyspace = "locks"}).value();
  std::mt19937_64 random(std::stoull(argv[2]));
  while (std::ferror(stdout) == 0) {
    gyre::Lock lock = gyre::Lock::Acquire(client, "lock", {.ttl = std::chrono::seconds(8)}).value();
    Say("took", lock.token(), Clock::now());
    const auto end = Clock::now() + std::chrono::milliseconds(random() % (random() % 8 == 0 ? 9000 : 400));
    for (auto now = Clock::now(); now < end && lock.held(); now = Clock::now()) {
      poll(nullptr, 0, 20);  // a pause here makes the write a late one
      Say("write", lock.token(), now);
    }
    const absl::Status released = lock.Release();
    Say(released.ok() ? "released" : "lost", lock.token(), Clock::now());
    poll(nullptr, 0, 300);  // so that another gets its turn
  }
  return 0;
}
