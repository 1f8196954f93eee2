// Makes one blocking call after another, as most applications do. It has the public SDK alone, with the
// default options and allocator. Prints one JSON document, with the fields of unary_load. A failed call ends
// it.
//
// Usage: blocking_load put|get SECONDS KEYS VALUE_BYTES ENDPOINT...
#include <algorithm>
#include <chrono>
#include <cstdio>
#include <cstdlib>
#include <random>
#include <string>
#include <vector>

#include "gyre/client.h"

int main(int argc, char** argv) {
  using Clock = std::chrono::steady_clock;
  const std::string op = argc < 6 ? "" : argv[1];
  const uint64_t keys = argc < 6 ? 0 : std::strtoull(argv[3], nullptr, 10);
  if ((op != "put" && op != "get") || keys == 0) {
    std::fputs("usage: blocking_load put|get SECONDS KEYS VALUE_BYTES ENDPOINT...\n", stderr);
    return 2;
  }
  const std::chrono::duration<double> seconds(std::strtod(argv[2], nullptr));
  const std::string value(std::strtoull(argv[4], nullptr, 10), 'v');
  gyre::Client client =
      gyre::Client::Connect({.endpoints = std::vector<std::string>(argv + 5, argv + argc)}).value();

  std::mt19937_64 random(1);
  std::vector<double> latencies_us;
  const Clock::time_point begun = Clock::now();
  Clock::time_point now = begun;
  do {
    // The keys of gyre bench.
    const std::string key = "bench-" + std::to_string(1'000'000'000 + random() % keys).substr(1);
    const absl::Status status = op == "put" ? client.Put(key, value).status() : client.Get(key).status();
    if (!status.ok()) {
      std::fprintf(stderr, "%s\n", status.ToString().c_str());
      return 1;
    }
    const Clock::time_point before = now;
    now = Clock::now();
    latencies_us.push_back(std::chrono::duration<double, std::micro>(now - before).count());
  } while (now - begun < seconds);

  std::ranges::sort(latencies_us);
  const size_t calls = latencies_us.size();
  std::printf(R"({"operations": %zu, "ops_per_second": %.1f, "errors": 0, )"
              R"("latency_us": {"p50": %.0f, "p99": %.0f, "p999": %.0f}})"
              "\n",
              calls, static_cast<double>(calls) / std::chrono::duration<double>(now - begun).count(),
              latencies_us[calls / 2], latencies_us[calls * 99 / 100], latencies_us[calls * 999 / 1000]);
  return 0;
}
