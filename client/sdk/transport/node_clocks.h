// What a client has learnt of the nodes' clocks.
#pragma once

#include <algorithm>
#include <atomic>
#include <chrono>
#include <functional>
#include <utility>

#include "gyre/connection.h"

namespace gyre {
inline namespace sdk_v1 {

// Connection explains the readings. Thread-safe, but Learn and Forget must not overlap.
class NodeClocks {
 public:
  using Millis = std::chrono::milliseconds;

  // `wall_ms` reads this machine's clock, in milliseconds since 1970.
  explicit NodeClocks(std::function<uint64_t()> wall_ms = WallMs) : wall_ms_(std::move(wall_ms)) {}

  // A topology has arrived at `now`. `time_ms` is 0 if it lacks the time.
  void Learn(uint64_t time_ms, Millis drift_max, TimePoint now) {
    drift_ = std::max(drift(), drift_max);
    ahead_ms_ = 0;
    if (time_ms == 0) return;
    epoch_ = now - Millis(time_ms);
    stamp_offset_ms_ = 0;
  }
  void Forget() {
    drift_ = Millis(0);
    stamp_offset_ms_ = 0;
  }

  // The stamp of a write that begins now. Nodes compare it with their own time, so this machine's clock
  // counts only until one of them has answered.
  uint64_t StampAt(TimePoint now) const {
    return UncorrectedStampAt(now) + stamp_offset_ms_.load(std::memory_order_relaxed);
  }
  // A linearizable key has refused a stamp, and asked for `stamp_ms`. That holds until the next topology.
  void CorrectStamp(uint64_t stamp_ms, TimePoint now) {
    stamp_offset_ms_ = stamp_ms - UncorrectedStampAt(now);
  }
  // The highest that a node has reported; 0 if none has.
  Millis drift() const { return drift_; }
  uint64_t NodeTimeAt(TimePoint time) const {
    const TimePoint epoch = epoch_;
    return epoch == TimePoint::max() ? 0 : static_cast<uint64_t>((time - epoch) / Millis(1));
  }

  // The timestamp that a write would probably get now; 0 if that is not known. `needed_ms` is one for which
  // an attempt was refused, or 0. It shows that some node is ahead, which then counts for all writes until
  // the next topology. But a timestamp that is further ahead than clocks may be belongs only to its key.
  uint64_t TimestampAt(TimePoint now, uint64_t needed_ms) {
    const uint64_t time_ms = NodeTimeAt(now);
    if (needed_ms > time_ms + ahead_ms_ && needed_ms - time_ms <= static_cast<uint64_t>(drift().count()))
      ahead_ms_ = needed_ms - time_ms;
    return time_ms + ahead_ms_;
  }

 private:
  static uint64_t WallMs() {
    return static_cast<uint64_t>(std::chrono::system_clock::now().time_since_epoch() / Millis(1));
  }
  uint64_t UncorrectedStampAt(TimePoint now) const {
    const uint64_t time_ms = NodeTimeAt(now);
    return time_ms != 0 ? time_ms : wall_ms_();
  }

  const std::function<uint64_t()> wall_ms_;
  std::atomic<uint64_t> stamp_offset_ms_{0};  // Modulo 2^64.
  std::atomic<uint64_t> ahead_ms_{0};
  std::atomic<Millis> drift_{Millis(0)};
  // 1970 by the clock of the node that answered last. A slow answer makes it later, and so times earlier.
  std::atomic<TimePoint> epoch_{TimePoint::max()};
};

}  // namespace sdk_v1
}  // namespace gyre
