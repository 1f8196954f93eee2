// Spaces out the steps of a job that erases rows, so that it yields to clients and to a disk that is behind.
#pragma once

#include "server/core/replica/replica.h"

namespace gyre {

// Not thread-safe.
class ErasePace {
 public:
  static constexpr Duration kDiskPause = Millis(50);
  static constexpr Duration kRetryAfter = Seconds(1);

  // Whether the next step may run now. If only the disk is in the way, the step is postponed.
  bool MayStep(const Turn& turn, const Replica& replica) {
    if (turn.now.steady < next_at_) return false;
    if (!replica.disk_is_behind() && replica.disk().health().ok()) return true;
    Pause(turn, kDiskPause);
    return false;
  }
  void Pause(const Turn& turn, Duration time) { next_at_ = turn.now.steady + time; }
  void OnFailure(const Turn& turn) {
    ++failures_;
    Pause(turn, kRetryAfter);
  }
  void ForgetFailures() { failures_ = 0; }

  Instant next_at() const { return next_at_; }
  uint64_t failures() const { return failures_; }

 private:
  Instant next_at_;
  uint64_t failures_ = 0;
};

}  // namespace gyre
