// A simulation of recoveries: keys rest, and then faults and commands meet each other's recovery.
#pragma once

#include "tests/sim/simulation.h"

namespace gyre::sim {

// Plays some rounds of troubles. Each ends with a calm, after which the ledger judges every key.
void PlayRecoveries(World& world, const Options& options);

}  // namespace gyre::sim
