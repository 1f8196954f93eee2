// A clock with the core's time of day, for the threads that store or report one.
#pragma once

#include "server/lane/runtime.h"

namespace gyre {

// Thread-safe. Each reading takes a lock, so the path of a request uses the machine's clock.
class CoreClock : public Clock {
 public:
  CoreClock(Clock& machine, const LaneStats& stats) : machine_(machine), stats_(stats) {}

  Now Read() override {
    Now now = machine_.Read();
    now.wall_ms = stats_.TimeOfDayMs(now);
    return now;
  }

 private:
  Clock& machine_;
  const LaneStats& stats_;
};

}  // namespace gyre
