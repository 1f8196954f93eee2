// Replicas of one key on one machine, although there are enough machines to keep them apart.
//
// The ring separates replicas by zones, and knows nothing of machines. So if A1 and A2 run on the machine A
// without a zone, both hold some keys, and the loss of A loses acknowledged writes. All functions are pure.
#pragma once

#include <absl/status/status.h>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "server/core/base/machine_label.h"
#include "server/core/layout/plan.h"

namespace gyre {

struct Colocation {
  std::string problem;        // A clause that names an example.
  std::vector<NodeId> nodes;  // Sorted; all that share both a key and a machine with another.
  bool declared = false;      // One of them has declared its machine.
  // The changes that would separate the replicas. Empty if only nodes of different regions share machines.
  std::map<NodeId, std::string> zones = {};

  // "--zone ID=a --zone ID=b", cut off after about so many bytes.
  std::string ZoneOptions(size_t bytes_max = SIZE_MAX) const;
};

// Replicas within a region are judged by that region's machines. If some members share a machine, this walks
// the ring once for each distinct Copies.
std::optional<Colocation> FindColocation(const View& view, const MachineLabels& labels);

// Adds a warning to `plan` if `next` has a Colocation. Returns FAILED_PRECONDITION instead if that is
// declared, unless the plan is a repair.
absl::Status CheckMachines(const View& base, const View& next, const ClusterStatistics& statistics,
                           Plan& plan);

}  // namespace gyre
