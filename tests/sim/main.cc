// gyre_sim: plays simulations of a cluster from their seeds.
#include <CLI/CLI.hpp>
#include <absl/synchronization/mutex.h>
#include <algorithm>
#include <chrono>
#include <cstdio>
#include <string>
#include <thread>
#include <vector>

#include "tests/sim/campaign.h"
#include "tests/sim/world/weather.h"

namespace {

using gyre::sim::Batch;
using gyre::sim::Options;

// The last lines, with the first failure made small, and the exit code.
int Conclude(const Batch& batch, Options options, std::chrono::duration<double> took) {
  const double minutes = static_cast<double>(batch.simulated.count()) / 60e6;
  std::printf("%s\n%.1f cluster-hours in %.1f minutes, %.1f simulated minutes a second\n",
              batch.Summary().c_str(), minutes / 60, took.count() / 60, minutes / took.count());
  const std::string emptiness = batch.Emptiness();
  if (!emptiness.empty()) std::printf("invalid: %s\n", emptiness.c_str());
  for (size_t i = 0; i < batch.failed.size(); ++i) {
    options.seed = batch.failed[i];
    std::printf("replay: %s\n", gyre::sim::CommandOf(i == 0 ? gyre::sim::Reduced(options) : options).c_str());
  }
  return batch.failed.empty() && emptiness.empty() ? 0 : 1;
}

}  // namespace

int main(int argc, char** argv) {
  absl::SetMutexDeadlockDetectionMode(
      absl::OnDeadlockCycle::kIgnore);  // a lock that all simulations would share
  CLI::App app("Plays simulations of a cluster. The same seed plays the same, always.");
  Options options;
  std::string range;
  bool campaign = false;
  int minutes = 60;
  auto* one = app.add_option("--seed", options.seed, "play this one; of a campaign the first");
  auto* many =
      app.add_option("--seeds", range, "play FIRST:LAST on all cores, and print a summary")->excludes(one);
  auto* long_one =
      app.add_flag("--campaign", campaign, "play one after the other on all cores")->excludes(many);
  app.add_option("--minutes", minutes, "of a campaign (default 60)")
      ->needs(long_one)
      ->check(CLI::Range(1, 10'000));
  app.add_option(
         "--nodes", options.nodes,
         "how many nodes; 0: the seed decides. From 7 on some are no neighbours, and mostly one stays away")
      ->check(CLI::Range(0, 16));
  app.add_flag("--losses", options.losses,
               "nodes or stores are lost for good in every seed, and not in every second");
  app.add_flag_callback(
      "--recoveries", [&] { options.kind = gyre::sim::SimulationKind::kRecoveries; },
      "keys rest, and faults and commands meet each other's recovery");
  app.add_flag_callback(
      "--put-pages", [&] { options.kind = gyre::sim::SimulationKind::kPutPages; },
      "as --recoveries, and most puts are first tried as pages");
  app.add_flag_callback(
      "--aftermath", [&] { options.kind = gyre::sim::SimulationKind::kAftermath; },
      "one step of the clocks, restore or slow link; what it leaves behind is judged");
  app.add_flag_callback(
      "--impaired", [&] { options.kind = gyre::sim::SimulationKind::kImpaired; },
      "one node is up, but impaired; calls through the others must succeed");
  app.add_flag_callback(
      "--any-client", [&] { options.kind = gyre::sim::SimulationKind::kAnyClient; },
      "clients with any timeout and any clock meet delayed messages and a hung node");
  app.add_flag("--watchers", options.watchers, "programs watch the keys, and their copies are judged");
  app.add_flag("--sets", options.sets, "clients add and remove members of sets, which are judged")
      ->excludes("--recoveries", "--put-pages", "--aftermath", "--impaired", "--any-client");
  app.add_flag("--regions", options.regions, "the members are at distant sites, with clients at each")
      ->excludes("--nodes", "--aftermath", "--impaired", "--any-client");
  app.add_flag("--trace", options.trace, "print everything that happens")->excludes(many)->excludes(long_one);
  std::vector<std::string> kinds;
  for (const gyre::sim::FaultKind& kind : gyre::sim::kFaultKinds) kinds.emplace_back(kind.name);
  double until = 0;
  auto* without = app.add_option("--without", options.without, "kinds of faults that do not happen")
                      ->delimiter(',')
                      ->check(CLI::IsMember(kinds))
                      ->excludes(many)
                      ->excludes(long_one);
  auto* earlier =
      app.add_option("--until", until, "seconds after which calls and faults end, if they would not before")
          ->check(CLI::PositiveNumber)
          ->excludes(many)
          ->excludes(long_one);
  bool reduce = false;
  app.add_flag("--reduce", reduce, "if it fails, look for the smallest of its kind that does")
      ->excludes(many)
      ->excludes(long_one)
      ->excludes(without)
      ->excludes(earlier);
  bool fail_fast = false;
  app.add_flag("--fail-fast", fail_fast, "end at the first violation, and do not reduce it")->needs(many);
  bool until_valid = false;
  app.add_flag("--until-valid", until_valid,
               "if too little happened, play further seeds; up to three times as many")
      ->needs(many);
  try {
    app.parse(argc, argv);
  } catch (const CLI::ParseError& error) {
    return app.exit(error) == 0 ? 0 : 2;
  }

  std::setvbuf(stdout, nullptr, options.trace ? _IOFBF : _IOLBF,
               BUFSIZ);  // a long run shows its failures at once
  const auto begun = std::chrono::steady_clock::now();
  const unsigned threads = std::max(1u, std::thread::hardware_concurrency());
  if (campaign) {
    const auto end = begun + std::chrono::minutes(minutes);
    const Batch batch = gyre::sim::Run({.first = options.seed,
                                        .end = end,
                                        .nodes = options.nodes,
                                        .losses = options.losses,
                                        .kind = options.kind,
                                        .watchers = options.watchers,
                                        .sets = options.sets,
                                        .regions = options.regions},
                                       threads);
    return Conclude(batch, options, std::chrono::steady_clock::now() - begun);
  }
  if (many->count() == 0) {
    if (until > 0) options.until = gyre::Duration{static_cast<int64_t>(until * 1e6)};
    Batch batch;
    std::printf("seed %llu\n", static_cast<unsigned long long>(options.seed));
    batch.Run(options, false);
    std::printf("%s\n", batch.Summary().c_str());
    if (reduce && !batch.failed.empty())
      std::printf("replay: %s\n", gyre::sim::CommandOf(gyre::sim::Reduced(options)).c_str());
    return batch.failed.empty() ? 0 : 1;
  }
  unsigned long long first = 0;
  unsigned long long last = 0;
  if (std::sscanf(range.c_str(), "%llu:%llu", &first, &last) != 2 || last < first) {
    std::fprintf(stderr, "gyre_sim: --seeds wants FIRST:LAST, such as 1:500\n");
    return 2;
  }
  std::printf("seeds %llu to %llu\n", first, last);
  gyre::sim::Campaign seeds = {.first = first,
                               .last = last,
                               .nodes = options.nodes,
                               .losses = options.losses,
                               .fail_fast = fail_fast,
                               .kind = options.kind,
                               .watchers = options.watchers,
                               .sets = options.sets,
                               .regions = options.regions};
  Batch batch = gyre::sim::Run(seeds, threads);
  const uint64_t seeds_max = until_valid ? 3 * batch.seeds : 0;
  while (batch.seeds < seeds_max && batch.failed.empty() && !batch.Emptiness().empty()) {
    seeds.first = seeds.last + 1;
    seeds.last += 2;  // not by the number of cores, so that every machine plays the same
    batch.Add(gyre::sim::Run(seeds, threads));
  }
  if (fail_fast && !batch.failed.empty()) {
    std::printf("replay: %s\n", gyre::sim::CommandOf({.seed = batch.failed[0],
                                                      .nodes = options.nodes,
                                                      .kind = options.kind,
                                                      .losses = options.losses,
                                                      .watchers = options.watchers,
                                                      .sets = options.sets,
                                                      .regions = options.regions})
                                    .c_str());
    return 1;
  }
  return Conclude(batch, options, std::chrono::steady_clock::now() - begun);
}
