// The table of which failures are tried again.
#include "client/sdk/calls/retry.h"

#include <algorithm>
#include <string>

#include "client/sdk/transport/failover/failover_policy.h"

namespace gyre {
inline namespace sdk_v1 {
namespace {

constexpr int64_t kDelayFirstMs = 20;
constexpr int64_t kDelayMaxMs = 1000;

}  // namespace

NextStep RetryPlan::After(Fate fate, const absl::Status& status) {
  last_ = status;
  if (absl::IsUnavailable(status) && (fate == Fate::kAnswered || !answered_ || unavailable_.ok()))
    unavailable_ = status;
  if (fate == Fate::kAnswered) answered_ = true;
  if (fate == Fate::kNotSent && status.code() == absl::StatusCode::kDeadlineExceeded) silent_ = true;
  hurry_ = fate == Fate::kNotSent || (fate == Fate::kLost && absl::IsDeadlineExceeded(status));
  if (fate != Fate::kNotSent) {
    round_unreached_ = false;
    ++waits_;
  }
  switch (fate) {
    case Fate::kNotSent:
      // A limit of our own is no better at another node. FAILED_PRECONDITION: this node is too old.
      return status.code() == absl::StatusCode::kUnavailable ||
                     status.code() == absl::StatusCode::kFailedPrecondition ||
                     status.code() == absl::StatusCode::kDeadlineExceeded ||
                     status.code() == absl::StatusCode::kUnauthenticated ||
                     status.code() == absl::StatusCode::kPermissionDenied
                 ? NextStep::kOtherNode
                 : NextStep::kFinish;
    case Fate::kAnswered:
      if (kind_ == CallKind::kExact && absl::IsUnknown(status)) {
        may_have_effect_ = true;
        return NextStep::kOtherNode;
      }
      if (status.code() == absl::StatusCode::kUnavailable) return NextStep::kOtherNode;
      return kind_ == CallKind::kRead && status.code() == absl::StatusCode::kDeadlineExceeded
                 ? NextStep::kOtherNode
                 : NextStep::kFinish;
    case Fate::kLost:
      break;
  }
  if (kind_ != CallKind::kRead) may_have_effect_ = true;
  if (kind_ == CallKind::kDelete || status.code() == absl::StatusCode::kCancelled) return NextStep::kFinish;
  // The coordinator of a lost put knows its write id best. One that is silent is not asked again.
  if (kind_ == CallKind::kPut && !same_node_tried_ && status.code() != absl::StatusCode::kDeadlineExceeded) {
    same_node_tried_ = true;
    return NextStep::kSameNode;
  }
  return NextStep::kOtherNode;
}

void RetryPlan::GoOnElsewhere() {
  hurry_ = true;
  if (!absl::IsUnknown(last_)) return;
  may_have_effect_ = true;
  if (unknown_.ok()) unknown_ = last_;
}

NextStep RetryPlan::AfterRound() {
  hurry_ = false;
  if (round_unreached_) {
    ++waits_;
    if (++unreached_rounds_ >= kUnreachedRoundsMax && !silent_) return NextStep::kFinish;
  } else {
    unreached_rounds_ = 0;
  }
  round_unreached_ = true;
  return NextStep::kOtherNode;
}

absl::Status RetryPlan::Final() const {
  if (!unknown_.ok()) return unknown_;
  const absl::StatusCode code = last_.code();
  if (may_have_effect_ && code == absl::StatusCode::kDeadlineExceeded) return AtDeadline();
  if (!may_have_effect_ || code == absl::StatusCode::kOk || code == absl::StatusCode::kUnknown) {
    return last_;
  }
  return absl::UnknownError(
      "outcome unknown: an attempt was sent and its answer was lost; the last error was: " +
      std::string(last_.message()));
}

absl::Status RetryPlan::AtDeadline() const {
  if (!unknown_.ok()) return unknown_;
  if (may_have_effect_) {
    return absl::DeadlineExceededError("outcome unknown: the write was sent and no answer came in time");
  }
  const bool unheard_write = kind_ != CallKind::kRead && silent_ && !answered_;
  if (!unavailable_.ok() && !unheard_write) return unavailable_;
  return absl::DeadlineExceededError("no node answered in time; the last error was: " +
                                     (last_.ok() ? "none" : std::string(last_.message())));
}

std::chrono::milliseconds RetryPlan::Delay(uint64_t random) const {
  if (hurry_) return std::chrono::milliseconds(0);
  const int doublings = std::clamp(waits_ - 1, 0, 6);
  const int64_t full = std::min(kDelayMaxMs, kDelayFirstMs << doublings);
  return std::chrono::milliseconds(full / 2 +
                                   static_cast<int64_t>(random % static_cast<uint64_t>(full / 2 + 1)));
}

std::chrono::milliseconds RetryPlan::AttemptTimeout(CallKind kind, std::chrono::milliseconds timeout) {
  return kind == CallKind::kDelete ? timeout : AttemptTimeoutOf(timeout);
}

}  // namespace sdk_v1
}  // namespace gyre
