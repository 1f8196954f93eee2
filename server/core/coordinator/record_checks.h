// The checks of a write that depend on the key's current record. Pure functions.
#pragma once

#include <absl/status/status.h>

#include "server/core/coordinator/op_env.h"
#include "server/core/coordinator/write_request.h"

namespace gyre {

// Whether the request's context claims a write that is ahead of the cluster's time, and unknown to `record`.
// A new timestamp must exceed its context's, so such a context could move the key far into the future.
bool HasFutureContext(const Turn& turn, const NodeLimits& limits, const WriteRequest& request,
                      const Record& record);
// The error for that case. `w` is the size of the write quorum.
absl::Status FutureContextError(const WriteRequest& request, int w);

// Whether the request would add a new key to a partition that accepts none.
bool AddsToFullPartition(const OpEnv& env, const WriteRequest& request, const Record& record);

// Fails if the partition is full, or if there is no timestamp above `bound`.
absl::Status CheckCanAddVersion(const OpEnv& env, const WriteRequest& request, const Record& record,
                                Timestamp bound);

struct RecordSize {
  size_t siblings = 0;
  size_t bytes = 0;
};
// Fails if a write grows the record beyond a limit. Merges may exceed the limits, so a write that does not
// grow the record always passes.
absl::Status CheckRecordGrowth(const NodeLimits& limits, RecordSize before, RecordSize after);

}  // namespace gyre
