// Exponential backoff with jitter, and its limits.
#include "client/common/s3/retry.h"

#include <algorithm>
#include <cmath>

namespace gyre::backup::s3 {
namespace {

constexpr absl::Duration kFirstPause = absl::Milliseconds(100);
constexpr absl::Duration kPauseMax = absl::Seconds(10);
constexpr absl::Duration kStall = absl::Seconds(30);
constexpr absl::Duration kFailingMax = absl::Seconds(90);
constexpr absl::Duration kUnansweredMax = absl::Seconds(8);
constexpr int kUnansweredAttemptsMax = 5;

}  // namespace

absl::Duration StallLimit(const Settings& settings, bool answered) {
  return settings.stall.value_or(answered ? kStall : kUnansweredMax);
}

std::optional<absl::Duration> PauseAfter(const Attempts& attempts, const Settings& settings, double chance) {
  if (!attempts.answered &&
      (attempts.failed >= kUnansweredAttemptsMax || attempts.elapsed >= kUnansweredMax)) {
    return std::nullopt;
  }
  const bool spent =
      settings.attempts_max ? attempts.failed >= *settings.attempts_max : attempts.failing >= kFailingMax;
  if (spent) return std::nullopt;
  // Half of it is random, so that threads which were throttled together do not come back together.
  return std::min(kFirstPause * std::exp2(attempts.failed - 1), kPauseMax) * ((1 + chance) / 2);
}

}  // namespace gyre::backup::s3
