// This node's wall clock without its short steps.
//
// A bad time server sets the clock an hour ahead, and corrects it after ten seconds. If the node believed
// that, values would expire early, and its timestamps would stay in the future for an hour. So it counts the
// time by its monotonic clock, and follows a step only when that has lasted for kLasting.
//
// Not thread-safe.
#pragma once

#include <cstdint>
#include <cstdlib>
#include <optional>

#include "server/core/base/time.h"

namespace gyre {

class StepFilter {
 public:
  static constexpr Duration kLasting = Seconds(35);

  // Takes a reading of the machine's clocks. The first one is believed.
  void Observe(Now reading) {
    const int64_t offset = reading.wall_offset_ms();
    if (!believed_ || IsNear(offset, *believed_)) believed_ = offset;
    if (!IsNear(offset, shown_)) shown_since_ = reading.steady;
    shown_ = offset;
    if (reading.steady - shown_since_ >= kLasting) Follow();
  }
  // Follows the step at once, because other clocks confirm it.
  void Follow() { believed_ = shown_; }

  // `reading` with the time of day that this node believes.
  Now Filtered(Now reading) const {
    if (believed_) reading.wall_ms += static_cast<uint64_t>(*believed_ - reading.wall_offset_ms());
    return reading;
  }
  // How far the wall clock is ahead of that time; negative: behind. 0 unless a step is being ignored.
  int64_t step_ms() const { return shown_ - believed_.value_or(shown_); }

 private:
  // A smaller change is no step. It is far within the allowed drift.
  static bool IsNear(int64_t a, int64_t b) { return std::abs(a - b) <= 100; }

  // Both are values of Now::wall_offset_ms.
  std::optional<int64_t> believed_;
  int64_t shown_ = 0;
  Instant shown_since_;
};

}  // namespace gyre
