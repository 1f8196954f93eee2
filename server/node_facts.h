// What a node tells the others of itself, by gossip.
#pragma once

#include "server/core/membership/membership_messages.h"
#include "server/lane/commit_thread.h"
#include "server/lane/lane_stats.h"

namespace gyre {

// Cheap enough for every round. Any thread.
NodeFactsValue FactsOfNode(const LaneStats& lane, const CommitThread& disk, Engine& engine,
                           const Layouts& layouts);

}  // namespace gyre
