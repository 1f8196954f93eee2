// Determines this node's own condition, which its heartbeats announce (message/conditions.h).
#pragma once

#include <optional>
#include <utility>

#include "server/core/replica/replica.h"

namespace gyre {

// Not thread-safe.
class SelfCheck {
 public:
  // To be called at least once a second. `round_trip` is the latest median, or zero if there is none.
  peer::Condition Run(Instant now, const Replica& replica, Duration round_trip);
  // The disk has finished a batch. Returns whether it had counted as stalled.
  bool OnBatchEnded() {
    waiting_since_.reset();
    return std::exchange(stalled_, false);
  }

 private:
  peer::Condition::Disk CheckDisk(Instant now, const Replica& replica);

  Instant ran_at_;
  Instant resumed_at_;
  std::optional<Instant> waiting_since_;  // The first run since the last batch that found a write pending.
  bool stalled_ = false;
};

}  // namespace gyre
