// Why a call failed, where programs need to know more than the code. The reason is a payload of the status,
// so code that builds a new status from the message must copy the reason, too.
#pragma once

#include <absl/status/status.h>
#include <cstdint>
#include <string>

namespace gyre {

// The numbers and meanings are those of Reason in proto/kv.proto.
enum class FailureReason : uint8_t {
  kUntold,
  kNoSuchKeyspace,
  kPartitionFull,
  kTooLate,
  kForeignContext,
  kTooFewMembers,
  kNeedsZones,
  kRelayFailed,
  kDiskFull,
  kReplicaExhausted,
  kTooManySiblings
};

inline constexpr char kFailureReasonPayload[] = "gyre/failure-reason";

inline absl::Status WithFailureReason(absl::Status status, FailureReason reason) {
  if (reason != FailureReason::kUntold)
    status.SetPayload(kFailureReasonPayload, absl::Cord(std::string(1, static_cast<char>(reason))));
  return status;
}

inline FailureReason FailureReasonOf(const absl::Status& status) {
  const absl::optional<absl::Cord> payload = status.GetPayload(kFailureReasonPayload);
  return payload ? static_cast<FailureReason>((*payload)[0]) : FailureReason::kUntold;
}

}  // namespace gyre
