// Converts one thread's deadlines from the wall clock to the steady clock.
//
// A thread reads 12:00:00, and asks to sleep until 12:00:01. If the clock is stepped back to 11:00 just in
// between, that looks like a wait of an hour. So the first deadline after a step back is read by the old
// clock, unless that puts it well into the past. At worst this one wait ends early, as it may at a step
// forward.
#pragma once

#include <algorithm>
#include <chrono>
#include <utility>

namespace gyre {

class WallDeadlines {
 public:
  using Time = std::chrono::microseconds;  // since the zero of its clock

  // `wall` and `steady` are the two clocks now. The result is not before `steady`.
  Time ToSteady(Time deadline, Time wall, Time steady) {
    // A wait that a signal has interrupted is repeated with the same deadline.
    if (std::exchange(deadline_, deadline) != deadline) {
      const Time old_offset = std::exchange(offset_, wall - steady);
      const bool by_old_clock =
          old_offset > offset_ + kDelayMax && deadline - old_offset > steady - kDelayMax;
      converted_ = deadline - (by_old_clock ? old_offset : offset_);
    }
    return std::max(converted_, steady);
  }

 private:
  // For how long a thread may be held up between two readings of the clocks.
  static constexpr Time kDelayMax = std::chrono::seconds(1);

  // All three describe the last wait.
  Time offset_{0};
  Time deadline_{0};
  Time converted_{0};
};

}  // namespace gyre
