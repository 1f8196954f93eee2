// The rules for a retried put whose value is not in the key's record.
//
// Either no earlier attempt has arrived, and the put must be applied. Or one has, and a later write has
// replaced it, in which case the retry must not bring the value back. Replicas remember the ids of recent
// puts (replica/recent_writes.h), so the pre-read can tell the two cases apart.
//
// Pure functions. Times are in milliseconds since 1970.
#pragma once

#include <absl/status/statusor.h>

#include "server/core/coordinator/gather.h"

namespace gyre {

enum class RetryAction : uint8_t {
  kApply,       // Apply the put. ApplyPut adds no value if the record lists the put as superseded.
  kKeepRecord,  // Under last-write-wins, a later write has won. Acknowledge the put without applying it.
};

// `record` includes the pre-read; this function may mark the put in it as superseded. Returns UNKNOWN if the
// replicas no longer know what became of the first attempt.
absl::StatusOr<RetryAction> DecideRetry(const PutCall& put, ConflictRule rule, const Gather::Recall& recall,
                                        uint64_t now_ms, Record& record);

// The context for a retry that has none. It covers the versions that were certainly written before the put's
// first attempt began, given that clocks differ by at most `drift_ms`.
CausalContext ContextOfRetry(const PutCall& put, const Record& record, uint64_t now_ms, uint64_t drift_ms);

// The highest counter that an earlier attempt can have, by the put's timestamp_floor_ms, or 0. Returns
// nullopt if that is `drift_ms` ahead of both the time and the record, and so would move the key into the
// future.
std::optional<uint64_t> FloorOfRetry(const PutCall& put, const Record& record, uint64_t now_ms,
                                     uint64_t drift_ms);

}  // namespace gyre
