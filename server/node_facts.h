// What a node tells the others of itself, by gossip.
#pragma once

#include "server/core/membership/base/messages.h"
#include "server/datadir/store_damage.h"
#include "server/lane/cluster_state.h"
#include "server/lane/commit_thread.h"
#include "server/lane/node_numbers.h"

namespace gyre {

// Cheap enough for every round. Any thread.
NodeFactsValue FactsOfNode(const NodeNumbers& lane, const CommitThread& disk, Engine& engine,
                           const Layouts& layouts, uint64_t occupied_bytes, const StoreDamage& damage,
                           uint64_t scrubbed_ms);

// OK, or UNAVAILABLE with why the node is not to be counted on yet.
absl::Status ReadinessOf(const NodeNumbers& lane);

}  // namespace gyre
