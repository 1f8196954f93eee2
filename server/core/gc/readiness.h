// The first stage of the stable cut. By announcing `ready` T, a node says two things.
//
// T has passed. The cut erases expired values and a member never takes it back, so it must not follow a clock
// that is ahead.
//
// Each write that this node has stamped up to T has reached a replica, or has failed. A restore stamps its
// values just above what members have confirmed, and must be able to find all older writes on the replicas
// (replica/restored.h).
//
// Not thread-safe.
#pragma once

#include <algorithm>
#include <cstdint>
#include <optional>

#include "server/core/base/step_filter.h"
#include "server/core/message/turn.h"

namespace gyre {

// The coordinator's operations. Their ids rise.
struct RunningOps {
  OpId oldest = 0;  // That is still running. Equal to `next` if there is none.
  OpId next = 0;
  bool AnyBefore(OpId op) const { return oldest < op; }
};

class Readiness {
 public:
  // Both counters are from this node's store, and 0 if that is new. The lease follows a wrong clock at once,
  // so it counts only if nothing is confirmed.
  Readiness(Timestamp confirmed, Timestamp leased)
      : last_run_ms_((!confirmed.is_zero() ? confirmed : leased).millis()), ended_ms_(confirmed.millis()) {}

  // To be called about once a second, but not while this node may hold hints with values.
  void Advance(const Turn& turn, const RunningOps& ops) {
    if (ops.AnyBefore(next_op_)) return;
    next_op_ = ops.next;
    ended_ms_ = ops.AnyBefore(next_op_) ? next_ms_ : turn.time_ms;
    next_ms_ = turn.time_ms;
  }

  // The counter to announce. `step_ms` is the StepFilter's.
  Timestamp Ready(const Turn& turn, int64_t step_ms, uint64_t drift_ms) {
    // A clock that has stepped before the start looks like a long stop. It gets time to be corrected.
    if (!waits_until_) {
      const bool long_stop = last_run_ms_ != 0 && turn.now.wall_ms > last_run_ms_ + kLongStopMs;
      waits_until_ = turn.now.steady + (long_stop ? StepFilter::kLasting : Duration());
    }
    if (turn.now.steady < *waits_until_) return Timestamp();
    const uint64_t slowest_ms =
        std::min({turn.time_ms, turn.now.wall_ms, turn.now.wall_ms + static_cast<uint64_t>(step_ms)});
    return Timestamp::FromMillis(std::min(ended_ms_, slowest_ms - std::min(slowest_ms, drift_ms)));
  }

 private:
  static constexpr uint64_t kLongStopMs = 600'000;

  const uint64_t last_run_ms_;
  std::optional<Instant> waits_until_;
  uint64_t ended_ms_;             // All operations that began before this time have ended.
  uint64_t next_ms_ = ended_ms_;  // That holds for this time, too, once those below `next_op_` have ended.
  OpId next_op_ = 0;
};

}  // namespace gyre
