// Simulations of clients with any timeout and any clock, beside a network or a node that holds their calls.
//
// Timeouts and delays are drawn from 100 ms to an hour, with each order of magnitude equally likely. A
// client's clock is wrong by up to ten minutes. All keyspaces are strict, and have N = 3.
#pragma once

#include <array>
#include <string>

#include "tests/sim/sdk/sdk_client.h"
#include "tests/sim/simulation.h"

namespace gyre::sim {

inline constexpr std::array kAnyClientKeyspaces = {"default", "lww", "locks"};
// With a shorter timeout, a call need not get past a hung node.
inline constexpr Duration kFailoverTimeoutMin = Millis(300);

// Even seeds play the first situation below, and odd ones the second.
Report PlayAnyClient(const Options& options);

// An attempt of a write is delayed, its retry is acknowledged, and the key is written again. That last write
// must stand after the attempt has arrived.
void PlayLateAttempts(CalmCluster& cluster);
// One node hangs, perhaps just after outages of the others. No call that can do without it may wait long.
void PlayHungNode(CalmCluster& cluster);

Duration DrawUpToAnHour(Random& random);
SdkClient::Settings DrawClient(CalmCluster& cluster, const std::string& key);
// A violation unless the call has succeeded within a bound, or its timeout was too short.
void ExpectPrompt(World& world, const std::string& call, Duration timeout, const absl::Status& status,
                  Duration took);

}  // namespace gyre::sim
