// Which nodes a watcher has to ask. Pure functions. REQUIRES: `layouts` has a view.
#pragma once

#include "server/core/layout/layouts.h"
#include "server/core/message/call.h"

namespace gyre {

// Rises with each layout, with the end of each rebalance, and with each take-over. Never 0.
uint64_t SourcesVersionOf(const Layouts& layouts);

// A take-over leaves this id alone, so another one means that the whole cluster was replaced.
uint64_t FirstClusterIdOf(const Layouts& layouts);

// The replicas of the call's key or partition, or else all members. During a rebalance, by both layouts. With
// regions, only those of the group in which the watcher's gets count. `region` is that of the node which the
// watcher has asked.
ChangesResult::Sources SourcesOf(const Layouts& layouts, const KeyspaceSpec& keyspace,
                                 const ChangesCall& call, std::string_view region = {});

// For a watcher that does not let its polls be relayed. It has no address for a source in another region, and
// would stay silent. The error is INVALID_ARGUMENT.
absl::Status CheckSourcesAreNear(const Layouts& layouts, const KeyspaceSpec& keyspace,
                                 const ChangesResult::Sources& sources);

}  // namespace gyre
