// The rules for a retried write: whether it must be applied, or an earlier attempt has already done its job.
//
// Alice puts `milk`, the reply is lost, and Bob replaces `milk` with `tea`. Her retry must not bring `milk`
// back. But if her first attempt has lost against a write that was acknowledged before she began, the retry
// must be applied. Both cases leave a record without `milk`, so replicas remember recent writes
// (replica/recent_writes.h), and the retry reads them first.
//
// An attempt is *complete* once it has a timestamp above all earlier writes, and will get no other. That is
// so if its coordinator has replied, or if no replica that was asked has objected (objections.h). After a
// pre-read or in a second round the timestamp is final, and one replica's memory is enough. The retry of a
// complete attempt only replicates what it has read. Any other plain write is applied again, above the
// timestamp limits of its earlier attempts, so that none of these can undo a later write.
//
// A put with a context is not applied again if its value is still there, or if any replica has seen a write
// with a context replace it. The record then keeps its write id, which stops delayed attempts until the
// stable cut has passed. By then their timestamp limits stop them.
//
// Pure functions. Times are in milliseconds since 1970.
#pragma once

#include <absl/status/statusor.h>

#include "server/core/coordinator/gather.h"
#include "server/core/coordinator/write_request.h"

namespace gyre {

enum class RetryAction : uint8_t {
  kApply,       // Apply the write. ApplyPut adds no value if the record lists the put as superseded.
  kKeepRecord,  // Acknowledge the write without applying it, once W replicas have the record.
};

// `record` includes the pre-read; this function may mark a put in it as superseded. Returns UNKNOWN if the
// replicas no longer know what became of the first attempt.
absl::StatusOr<RetryAction> DecideRetry(const WriteRequest& request, const Gather::Recall& recall,
                                        uint64_t now_ms, Record& record);

// The highest counter that an earlier attempt can have, by the call's timestamp_floor_ms, or 0. Returns
// nullopt if that is `drift_ms` ahead of both the time and the record, and so would move the key into the
// future.
std::optional<Timestamp> FloorOfRetry(const WriteRequest& request, const Record& record, uint64_t now_ms,
                                      uint64_t drift_ms);

}  // namespace gyre
