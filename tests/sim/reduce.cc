// A failure, made small.
#include <algorithm>
#include <cstdio>

#include "tests/sim/simulation.h"
#include "tests/sim/world/weather.h"

namespace gyre::sim {
namespace {

bool Fails(const Options& options) { return !Simulate(options).violations.empty(); }

bool DropKinds(Options& options) {
  bool dropped = false;
  for (const FaultKind& kind : kFaultKinds) {
    if (std::ranges::find(options.without, kind.name) != options.without.end()) continue;
    options.without.emplace_back(kind.name);
    if (Fails(options)) {
      dropped = true;
    } else {
      options.without.pop_back();
    }
  }
  return dropped;
}

// What fails with a longer time need not fail with every shorter one: this finds one that does.
void Shorten(Options& options) {
  const Duration whole = Simulate(options).faults;
  Duration passes = {};
  Duration fails = whole;
  while (fails - passes > whole / 100) {
    const Duration middle((passes.count() + fails.count()) / 2);
    options.until = middle;
    (Fails(options) ? fails : passes) = middle;
  }
  options.until = fails;
}

}  // namespace

Options Reduced(Options failing) {
  if (failing.kind != SimulationKind::kStorm) return failing;  // The other kinds have few faults already.
  DropKinds(failing);
  Shorten(failing);
  while (DropKinds(failing)) {
  }
  return failing;
}

std::string CommandOf(const Options& options) {
  std::string command = "gyre_sim --seed " + std::to_string(options.seed);
  if (options.nodes != 0) command += " --nodes " + std::to_string(options.nodes);
  if (options.regions) command += " --regions";
  if (options.losses) command += " --losses";
  if (options.watchers) command += " --watchers";
  if (options.sets) command += " --sets";
  if (options.kind == SimulationKind::kRecoveries) command += " --recoveries";
  if (options.kind == SimulationKind::kAftermath) command += " --aftermath";
  if (options.kind == SimulationKind::kImpaired) command += " --impaired";
  if (options.kind == SimulationKind::kAnyClient) command += " --any-client";
  if (options.kind == SimulationKind::kPutPages) command += " --put-pages";
  for (size_t i = 0; i < options.without.size(); ++i)
    command += (i == 0 ? " --without " : ",") + options.without[i];
  if (options.until) command += " --until " + std::to_string(FractionalSeconds(*options.until));
  return command + " --trace";
}

}  // namespace gyre::sim
