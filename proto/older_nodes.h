// Reads the reasons and kinds of replies, and derives them from the text where a node before 0.6 sent none.
//
// This is the only file that may decide by the text of Gyre's own messages. A value that the node did send
// always takes precedence. All functions are pure.
#pragma once

#include <absl/status/status.h>
#include <absl/strings/match.h>
#include <string>

#include "proto/admin.pb.h"
#include "ring/features.h"
#include "ring/frozen_phrases.h"

namespace gyre::older_nodes {

// `sent`: the reason that came with the error, or REASON_UNTOLD.
inline v1::Reason ReasonOf(const absl::Status& error, v1::Reason sent) {
  if (sent != v1::REASON_UNTOLD) return sent;
  const auto says = [&](const char* phrase) { return absl::StrContains(error.message(), phrase); };
  if (absl::IsInvalidArgument(error) && says(frozen::kForeignContext)) return v1::REASON_FOREIGN_CONTEXT;
  if (absl::IsFailedPrecondition(error) && says(frozen::kTooFewMembers)) return v1::REASON_TOO_FEW_MEMBERS;
  if (absl::IsFailedPrecondition(error) && says(frozen::kPlanWithZones)) return v1::REASON_NEEDS_ZONES;
  return v1::REASON_UNTOLD;
}

// For an UNAVAILABLE of Changes without a reason: whether it stands for REASON_RELAY_FAILED.
inline bool RelayFailed(const std::string& message) {
  return message.starts_with(frozen::kRelayFailed) || message.starts_with(feature::kRelayedWatch.needs);
}

// For the same errors: whether the node runs 0.4, which relays no polls.
inline bool CannotRelay(const std::string& message) { return message.starts_with(frozen::kNotRelayed); }

// Never UNTOLD.
inline v1::CutBlocker::Kind KindOf(const v1::CutBlocker& blocker) {
  if (blocker.kind() != v1::CutBlocker::UNTOLD) return blocker.kind();
  if (blocker.why().starts_with(frozen::kClockBehind)) return v1::CutBlocker::CLOCK_BEHIND;
  if (blocker.why().starts_with(frozen::kCutInFuture)) return v1::CutBlocker::CUT_IN_FUTURE;
  if (blocker.why().starts_with(frozen::kJoinAborted)) return v1::CutBlocker::JOIN_ABORTED;
  return v1::CutBlocker::ROUTINE;
}

inline bool FormationNeedsZones(const v1::ClusterStatusReply& status) {
  if (status.has_formation_needs_zones()) return status.formation_needs_zones();
  return absl::StrContains(status.formation_obstacle(), frozen::kSetZones);
}

}  // namespace gyre::older_nodes
