// Three candidates, of which one leads at a time. They are threads here, and could be on three machines.
// It needs: gyre keyspace create exact --conflict linearizable
#include <atomic>
#include <cstdio>
#include <future>
#include <gyre/lock.h>
#include <vector>

namespace {

std::atomic<int> terms = 0;

absl::Status Lead(const gyre::Client& client) {
  // This waits for its turn. The lock is renewed in the background for as long as it is kept.
  absl::StatusOr<gyre::Lock> lock = gyre::Lock::Acquire(client, "leader");
  if (!lock.ok()) return lock.status();
  const int term = ++terms;
  for (int step = 1; step <= 2 && lock->held(); ++step) {
    // A real leader would send lock->token() with each write, so that a late one can be refused.
    std::printf("term %d, step %d\n", term, step);
  }
  return lock->Release();  // ABORTED if the lock was lost meanwhile
}

}  // namespace

int main(int argc, char** argv) {
  const auto client =
      gyre::Client::Connect({.endpoints = {argc > 1 ? argv[1] : "127.0.0.1:7400"}, .keyspace = "exact"});
  if (!client.ok()) return std::fprintf(stderr, "%s\n", client.status().ToString().c_str()), 1;
  std::vector<std::future<absl::Status>> candidates(3);
  for (auto& candidate : candidates) candidate = std::async(std::launch::async, Lead, *client);
  absl::Status status;
  for (auto& candidate : candidates) status.Update(candidate.get());
  return status.ok() ? 0 : (std::fprintf(stderr, "%s\n", status.ToString().c_str()), 1);
}
