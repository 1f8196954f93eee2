// Holds 30 locks with a TTL of 5 s until its input is closed, and prints how many were lost, as JSON.
//
// Usage: availability_locks KEYSPACE ENDPOINT...
// It prints a line when it holds them all.
#include <algorithm>
#include <iostream>
#include <limits>
#include <unistd.h>

#include "gyre/lock.h"
#include "tests/bench/programs/pacing.h"

int main(int argc, char** argv) {
  using namespace std::chrono_literals;
  if (argc < 3) {
    std::cerr << "usage: availability_locks KEYSPACE ENDPOINT...\n";
    return 2;
  }
  const gyre::Options options = {.endpoints = std::vector<std::string>(argv + 2, argv + argc),
                                 .keyspace = argv[1]};
  std::vector<gyre::Lock> locks;
  for (int i = 0; i < 30; ++i) {
    // Each lock has its own client, so that none learns of a hung node from the renewals of another.
    const std::string key = std::to_string(getpid()) + "-" + std::to_string(i);
    locks.push_back(
        gyre::Lock::Acquire(gyre::Client::Connect(options).value(), key, {.ttl = 5s, .wait = 20s}).value());
    gyre::bench::WaitUntilDue(std::chrono::steady_clock::now() + 20ms);  // spreads the renewals
  }
  std::cout << "ready\n" << std::flush;
  std::cin.ignore(std::numeric_limits<std::streamsize>::max());
  std::cout << R"({"locks": )" << locks.size() << R"(, "lost": )"
            << std::ranges::count(locks, false, &gyre::Lock::held) << "}\n";
  return 0;
}
