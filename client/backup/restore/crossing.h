// A restore writes in one region, and then waits until its writes have crossed to the others.
#pragma once

#include <absl/time/time.h>
#include <functional>

#include "client/backup/cluster_access.h"
#include "client/backup/format/generation.h"

namespace gyre::backup {

// A resumed restore retries puts, and only the region in which it began is sure to know their write ids.
// `began_in` is empty for a new one. FAILED_PRECONDITION: `access` names another region, while that one
// exists.
absl::StatusOr<std::string> RegionOfRestore(const ClusterAccess& access, const ClusterInfo& cluster,
                                            const std::string& began_in);

// Whether one of the generation's keyspaces has copies in several regions. If the cluster has it, those
// count.
bool SpansRegions(const Generation& generation, const ClusterInfo& cluster);

struct CrossingWait {
  std::function<absl::StatusOr<ClusterInfo>()> status;
  std::function<absl::Duration()> pause;  // Waits a moment, and returns the time since the last write.
  absl::Duration clock_drift;
  absl::Duration limit;  // It begins again whenever the nodes hold fewer hints than ever.
};
// Returns when the stable cut has passed the last write. UNAVAILABLE at the limit.
absl::Status AwaitCrossing(const CrossingWait& wait);

}  // namespace gyre::backup
