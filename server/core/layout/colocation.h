// Replicas of one key on one machine, in a cluster that has several machines.
//
// The ring separates replicas by zones, and knows nothing of machines. So if A1 and A2 run on the machine A
// without a zone, both hold some keys, and the loss of A loses acknowledged writes. Replicas may share a
// machine only if there are too few machines to keep them apart, and even then no machine may hold a write
// quorum of two or more. All functions are pure.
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
  // The plan that would separate the replicas. Both are empty if only further machines can do that.
  std::map<NodeId, std::string> zones = {};
  std::map<std::string, size_t> keyspace_n = {};
  bool lacks_machines = false;  // Zones alone do not help.

  // "--keyspace-n NAME=2 --zone ID=a --zone ID=b", cut off after about so many bytes.
  std::string PlanOptions(size_t bytes_max = SIZE_MAX) const;
};

// Whether some nodes share a machine, and not all of them. If not, no layout has a Colocation.
bool MayColocate(const MachineLabels& labels, size_t nodes);

// Replicas within a region are judged by that region's machines. If some members share a machine, this walks
// the ring for each distinct combination of copies and W.
std::optional<Colocation> FindColocation(const View& view, const MachineLabels& labels);

// Whether fewer replicas share a machine in `next`, or all replicas in `base` share its only one.
bool ImprovesPlacement(const View& base, const View& next, const MachineLabels& labels);

// Returns FAILED_PRECONDITION if `next` has a Colocation. If the plan is a repair, it adds a warning instead.
absl::Status CheckMachines(const View& base, const View& next, const ClusterStatistics& statistics,
                           Plan& plan);
// The same for a keyspace that is created or changed. A cluster that has a Colocation already is not refused.
absl::Status CheckMachines(const View& base, const KeyspaceSpec& keyspace, const MachineLabels& labels);

}  // namespace gyre
