// Which nodes a watcher has to ask. Pure functions. REQUIRES for both: the cluster has formed.
#pragma once

#include "server/core/layout/layouts.h"
#include "server/core/message/call.h"

namespace gyre {

// Rises with each layout, with the end of each rebalance, and with each take-over. Never 0.
uint64_t SourcesVersionOf(const Layouts& layouts);

// The replicas of the call's key or partition, or else all members. During a rebalance, by both layouts.
ChangesResult::Sources SourcesOf(const Layouts& layouts, const KeyspaceSpec& keyspace,
                                 const ChangesCall& call);

}  // namespace gyre
