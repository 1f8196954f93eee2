// The SDK's clients of plain.py and soak.py. They put, delete and get without contexts, with default options.
//
// Usage: plain_clients SEED KEYS PAUSE_MS KEYSPACE,... ENDPOINT...
// Each client pauses for less than PAUSE_MS between calls. GYRE_CA, GYRE_CERT and GYRE_KEY name files for
// TLS. It runs until its input is closed. For each call it prints a line with these fields, separated by
// tabs: the keyspace and key, the kind, the outcome, the start and the end in seconds of the monotonic clock,
// and the value of a put, or each value of a get and its dot.
#include <absl/strings/str_format.h>
#include <absl/strings/str_split.h>
#include <chrono>
#include <cstdlib>
#include <iostream>
#include <mutex>
#include <random>
#include <string>
#include <thread>
#include <vector>

#include "gyre/client.h"
#include "tests/bench/programs/pacing.h"

namespace {

using namespace std::chrono_literals;

constexpr int kClients = 4;
// A client avoids a node that has failed, and would miss its next faults. So it is replaced now and then.
constexpr uint64_t kCallsOfOneClient = 2000;

double Seconds() {
  return std::chrono::duration<double>(std::chrono::steady_clock::now().time_since_epoch()).count();
}

std::string Variable(const char* name) {
  const char* const value = std::getenv(name);
  return value == nullptr ? "" : value;
}

// Makes one call, and returns its line.
std::string Call(gyre::Client& client, std::mt19937_64& random, const std::vector<std::string>& keyspaces,
                 uint64_t keys, const std::string& value) {
  const std::string& keyspace = keyspaces[random() % keyspaces.size()];
  const std::string key = "key-" + std::to_string(random() % keys);
  const uint64_t dice = random() % 10;
  const char* const kind = dice < 3 ? "put" : dice < 5 ? "delete" : "get";
  std::string values;
  absl::Status status;
  const double start = Seconds();
  if (dice < 3) {
    status = client.Put(key, value, {.keyspace = keyspace}).status();
    values = "\t" + value;
  } else if (dice < 5) {
    status = client.Delete(key, {.keyspace = keyspace}).status();
  } else if (const auto got = client.Get(key, {.keyspace = keyspace}); got.ok()) {
    for (const gyre::Value& each : got->values)
      absl::StrAppendFormat(&values, "\t%s\t%s", each.bytes, each.dot);
  } else {
    status = got.status();
  }
  const char* const outcome = status.ok() ? "ok" : gyre::OutcomeUnknown(status) ? "unknown" : "refused";
  return absl::StrFormat("%s/%s\t%s\t%s\t%.9f\t%.9f%s\n", keyspace, key, kind, outcome, start, Seconds(),
                         values);
}

}  // namespace

int main(int argc, char** argv) {
  const uint64_t keys = argc < 6 ? 0 : std::strtoull(argv[2], nullptr, 10);
  const uint64_t pause_ms = argc < 6 ? 0 : std::strtoull(argv[3], nullptr, 10);
  if (keys == 0 || pause_ms == 0) {
    std::cerr << "usage: plain_clients SEED KEYS PAUSE_MS KEYSPACE,... ENDPOINT...\n";
    return 2;
  }
  const std::vector<std::string> keyspaces = absl::StrSplit(argv[4], ',');
  gyre::Options options = {.endpoints = std::vector<std::string>(argv + 5, argv + argc)};
  if (!Variable("GYRE_CA").empty())
    options.tls = {
        .ca = Variable("GYRE_CA"), .certificate = Variable("GYRE_CERT"), .key = Variable("GYRE_KEY")};
  std::mt19937_64 seeds(std::strtoull(argv[1], nullptr, 10));
  std::mutex output;
  std::vector<std::jthread> workers;
  workers.reserve(kClients);
  for (int number = 0; number < kClients; ++number) {
    workers.emplace_back([&, number, seed = seeds()](const std::stop_token& stop) {
      std::mt19937_64 random(seed);
      gyre::Client client = gyre::Client::Connect(options).value();
      for (uint64_t call = 1; !stop.stop_requested(); ++call) {
        if (call % kCallsOfOneClient == 0) client = gyre::Client::Connect(options).value();
        gyre::bench::WaitUntilDue(std::chrono::steady_clock::now() + random() % pause_ms * 1ms);
        const std::string line =
            Call(client, random, keyspaces, keys, absl::StrFormat("sdk-%d-%d", number, call));
        const std::lock_guard lock(output);
        std::cout << line;
      }
    });
  }
  std::cin.tie(nullptr);  // Otherwise reading would flush the output without the lock.
  std::cin.get();
  return 0;
}
