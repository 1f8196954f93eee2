// One simulation from its seed: a phase in which anything may happen, and one in which everything must come
// right.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "tests/sim/world/world.h"

namespace gyre::sim {

struct Options {
  uint64_t seed = 0;
  int nodes = 0;  // 0: chance decides
  bool trace = false;
  // To make a failure small.
  std::vector<std::string> without;  // names of kFaultKinds
  std::optional<Duration> until;     // when calls and faults end, earlier than chance would end them
  SimulationKind kind = SimulationKind::kStorm;
  bool losses = false;    // there are lasting losses, and chance does not decide whether
  bool watchers = false;  // programs keep copies of the keys: watch/watchers.h
  bool sets = false;      // the clients of a storm add and remove members: clients_sets.cc
  bool regions = false;   // the members are at several sites: regions/cluster_regions.cc
};

struct Report {
  std::vector<std::string> violations;
  Counts counts = {};
  Duration simulated = {};
  Duration faults = {};  // so long calls and faults went on
  uint64_t digest = 0;
  Verdicts verdicts;
};

Report Simulate(const Options& options);

// The same simulation with as few kinds of faults and as short as it still fails, by trying; `failing` does.
Options Reduced(Options failing);
// The command that plays it.
std::string CommandOf(const Options& options);

// Many of them. Prints what is wrong as it goes, each seed with its first sentence.
struct Batch {
  uint64_t seeds = 0;
  std::vector<uint64_t> failed;
  Counts counts = {};
  Duration simulated = {};

  Verdicts verdicts;
  bool recoveries = false;
  bool aftermath = false;
  bool impaired = false;
  bool any_client = false;
  bool regions = false;

  void Run(const Options& options, bool twice);
  void Add(const Batch& other);
  // Why a batch without violations still proves nothing; empty when it does.
  std::string Emptiness() const;
  // Of all kinds, from lost messages to full disks.
  uint64_t Faults() const;
  std::string Summary() const;
};

}  // namespace gyre::sim
