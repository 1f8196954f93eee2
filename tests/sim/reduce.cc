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
  const Micros whole = Simulate(options).faults;
  Micros passes;
  Micros fails = whole;
  while (fails - passes > Micros{whole.value / 100}) {
    const Micros middle = {(passes.value + fails.value) / 2};
    options.until = middle;
    (Fails(options) ? fails : passes) = middle;
  }
  options.until = fails;
}

}  // namespace

Options Reduced(Options failing) {
  if (failing.edition == Edition::kAftermath) return failing;   // It has only one fault.
  if (failing.edition >= Edition::kRecoveries) return failing;  // its troubles are few already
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
  if (options.edition == Edition::kRecoveries) command += " --recoveries";
  if (options.edition == Edition::kAftermath) command += " --aftermath";
  if (options.edition == Edition::kPutPages) command += " --put-pages";
  if (options.edition < Options().edition)
    command += " --edition " + std::to_string(static_cast<int>(options.edition));
  for (size_t i = 0; i < options.without.size(); ++i)
    command += (i == 0 ? " --without " : ",") + options.without[i];
  if (options.until) command += " --until " + std::to_string(static_cast<double>(options.until->value) / 1e6);
  return command + " --trace";
}

}  // namespace gyre::sim
