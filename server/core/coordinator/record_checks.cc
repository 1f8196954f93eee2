// The checks of a write that depend on the key's current record.
#include "server/core/coordinator/record_checks.h"

#include "server/core/coordinator/acks.h"
#include "server/core/coordinator/call_errors.h"
#include "storage/format/failure_reason.h"

namespace gyre {

bool HasFutureContext(const Turn& turn, const NodeLimits& limits, const WriteRequest& request,
                      const Record& record) {
  const std::optional<CausalContext>& context = request.context;
  if (!context || context->Max() <= Timestamp::FromMillis(turn.time_ms + limits.drift_ms)) return false;
  return !record.seen.Covers(context->seen) || (context->own && !record.seen.Covers(context->own->dot));
}

absl::Status FutureContextError(const WriteRequest& request, int w) {
  // With local quorums, the context may be valid, and its write still on the way from another region.
  if (request.view->ReplicationOf(*request.keyspace).has_several_groups()) {
    return WithAcks(
        absl::UnavailableError("context is from the future: no replica in this region has seen what it "
                               "claims; nothing was changed. Try again, or read the key here"),
        {0, w});
  }
  return absl::InvalidArgumentError(
      "context is from the future: no replica has seen what it claims. Read the key again");
}

bool AddsToFullPartition(const OpEnv& env, const WriteRequest& request, const Record& record) {
  return record.empty() && !request.is_delete() && !request.put()->beyond_partition_limit &&
         env.InFullPartition(request.row_key);
}

absl::Status CheckCanAddVersion(const OpEnv& env, const WriteRequest& request, const Record& record,
                                Timestamp bound) {
  if (AddsToFullPartition(env, request, record)) return PartitionIsFull();
  if (bound < kTimestampMax) return absl::OkStatus();
  return absl::FailedPreconditionError(
      "the key holds a write with the highest possible timestamp, so no write can follow it; nothing was "
      "changed. Use another key");
}

absl::Status CheckRecordGrowth(const NodeLimits& limits, RecordSize before, RecordSize after) {
  if (after.siblings > limits.siblings && after.siblings > before.siblings)
    return WithFailureReason(rules::TooManySiblings(before.siblings), FailureReason::kTooManySiblings);
  if (after.bytes > limits.record_bytes && after.bytes > before.bytes) {
    return WithFailureReason(rules::RecordTooLarge(after.bytes),
                             after.siblings > 1 ? FailureReason::kTooManySiblings : FailureReason::kUntold);
  }
  return absl::OkStatus();
}

}  // namespace gyre
