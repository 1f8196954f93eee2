// The ring and the quorums of a cluster, from what its status says.
#pragma once

#include <absl/status/statusor.h>

#include "gyre/admin.h"
#include "ring/replication.h"

namespace gyre {
inline namespace sdk_v1 {

// Of the newest layout.
absl::StatusOr<Ring> RingOf(const ClusterInfo& info);
// `ring` outlives the result.
Replication ReplicationOf(const Ring& ring, const KeyspaceInfo& keyspace);

// Between the SDK's copies and those of ring/regions.h, which parses and prints them.
std::vector<RegionCopies> RingCopiesOf(const std::vector<CopiesInRegion>& copies);
std::vector<CopiesInRegion> SdkCopiesOf(const std::vector<RegionCopies>& copies);

}  // namespace sdk_v1
}  // namespace gyre
