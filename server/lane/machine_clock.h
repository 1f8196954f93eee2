// The clocks of this machine.
#pragma once

#include <chrono>
#include <ctime>

#include "server/lane/runtime.h"

namespace gyre {

// Cheaper than MachineClock::Read, which reads three clocks.
inline Instant SteadyInstant() {
  return std::chrono::time_point_cast<Duration>(std::chrono::steady_clock::now());
}

class MachineClock : public Clock {
 public:
  Now Read() override {
    using std::chrono::duration_cast;
    const auto steady = std::chrono::steady_clock::now().time_since_epoch();
    timespec boot = {};
    clock_gettime(CLOCK_BOOTTIME, &boot);
    const auto slept = std::chrono::seconds(boot.tv_sec) + std::chrono::nanoseconds(boot.tv_nsec) - steady;
    const auto wall = std::chrono::system_clock::now().time_since_epoch();
    return {.steady = Instant(duration_cast<Duration>(steady)),
            .wall_ms = static_cast<uint64_t>(duration_cast<std::chrono::milliseconds>(wall).count()),
            .slept_ms = duration_cast<std::chrono::milliseconds>(slept).count()};
  }
};

}  // namespace gyre
