// Which members run on one machine, and which of them may therefore be a fallback.
//
// The machines A, B and C run the nodes A1, A2, B1 and so on. `cart` has the replicas A1, B1 and C1, and C is
// down. If A2 stood in for C1, then A1 and A2 could acknowledge a put that only one machine holds.
#pragma once

#include <absl/container/flat_hash_map.h>
#include <memory>
#include <optional>

#include "server/core/layout/colocation.h"
#include "server/core/layout/layouts.h"
#include "server/core/layout/replica_set.h"

namespace gyre {

// Immutable once it is in a Layouts.
struct SharedMachines {
  // For each member that shares its machine, the lowest id on that machine.
  absl::flat_hash_map<NodeId, NodeId> machine_of;
  std::optional<Colocation> colocation;  // in the newest layout
};

// Covers the members of both active layouts. nullptr if each has a machine of its own, or all share one.
// REQUIRES: layouts.view.
std::shared_ptr<const SharedMachines> SharedMachinesOf(const Layouts& layouts, const MachineLabels& labels);

// Whether `fallback` runs on the machine of a node in another slot than `slot`. A replica that is down
// counts, too: it may come back in time to confirm the write, and its own fallback hands it the copy.
bool SharesMachine(const Layouts& layouts, const ReplicaSet& set, int slot, NodeId fallback);

}  // namespace gyre
