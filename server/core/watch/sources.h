// Which nodes a watcher has to ask. Pure functions. REQUIRES: `layouts` has a view.
#pragma once

#include "server/core/layout/layouts.h"
#include "server/core/message/call.h"

namespace gyre {

// Rises with each layout, with the end of each rebalance, and with each take-over. Never 0.
uint64_t SourcesVersionOf(const Layouts& layouts);

// A take-over leaves this id alone, so another one means that the whole cluster was replaced.
uint64_t FirstClusterIdOf(const Layouts& layouts);

// The replicas of the call's key or partition, or else all members. During a rebalance, by both layouts.
ChangesResult::Sources SourcesOf(const Layouts& layouts, const KeyspaceSpec& keyspace,
                                 const ChangesCall& call);

// UNAVAILABLE for a source that runs an older release. It would drop the poll, and nobody would learn why.
absl::Status TakesRelayedPolls(NodeId source, std::string_view version);

}  // namespace gyre
