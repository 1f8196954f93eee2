// A campaign: many simulations, on all cores.
#pragma once

#include <chrono>
#include <cstdint>

#include "tests/sim/simulation.h"

namespace gyre::sim {

struct Campaign {
  uint64_t first = 1;
  uint64_t last = UINT64_MAX;
  std::chrono::steady_clock::time_point end =
      std::chrono::steady_clock::time_point::max();  // no seed begins after it
  int nodes = 0;                                     // as in Options
  bool losses = false;                               // the same
  bool fail_fast = false;                            // no seed begins after a violation
  SimulationKind kind = Options().kind;
  bool watchers = false;
  bool sets = false;
  bool regions = false;
};

// Plays its seeds on `threads` threads; one seed of 75 is played twice.
Batch Run(const Campaign& campaign, unsigned threads);

}  // namespace gyre::sim
