// The rates of PutMany and GetMany, for tests/bench/many. Usage: bench_many_keys HOST:PORT
#include <cstdio>

#include "gyre/client.h"

namespace {

// Calls a second.
double RateOf(const auto& many) {
  const auto begun = std::chrono::steady_clock::now();
  const auto results = many();
  const std::chrono::duration<double> took = std::chrono::steady_clock::now() - begun;
  for (const auto& result : results) (void)result.value();  // a call that failed ends the program
  return static_cast<double>(results.size()) / took.count();
}

}  // namespace

int main(int argc, char** argv) {
  if (argc != 2) return 2;
  gyre::Client client = gyre::Client::Connect({.endpoints = {argv[1]}}).value();
  std::vector<std::string> keys;
  std::vector<gyre::PutEntry> entries;
  for (int i = 0; i < 100'000; ++i) {  // the keys of gyre bench
    keys.push_back("bench-" + std::to_string(1'000'000'000 + i).substr(1));
    entries.push_back({keys.back(), std::string(100, 'v')});
  }
  const double puts = RateOf([&] { return client.PutMany(entries); });
  const double gets = RateOf([&] { return client.GetMany(keys); });
  std::printf("{\"put\": %.0f, \"get\": %.0f}\n", puts, gets);
  return 0;
}
