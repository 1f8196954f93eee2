// Which rows the next page of a scan or range is made of, and who has them.
#pragma once

#include <absl/status/statusor.h>
#include <string>

#include "server/core/layout/replica_ranges_cache.h"
#include "server/core/layout/replica_set.h"
#include "server/core/message/message.h"

namespace gyre {

struct ScanPlan {
  ReplicaSet replicas;
  peer::FetchPage page;  // without its limits. No key meets the bounds where it does not end after it begins
  std::string next_range;  // the cursor once all of that is read; empty: then it is complete
};

// Of one partition where the call names one, else of one range of the ring. `keyspace`: as `view` has it.
// The replicas are the group of `region`. INVALID_ARGUMENT names the field.
absl::StatusOr<ScanPlan> PlanScan(const ScanCall& call, const KeyspaceSpec& keyspace,
                                  const std::shared_ptr<const View>& view, std::string_view region,
                                  ReplicaRangesCache& ranges);

}  // namespace gyre
