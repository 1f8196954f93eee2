// The thread that feeds a PauseMeter. It does nothing else, so that a slow disk cannot look like a pause.
#pragma once

#include <future>
#include <thread>

#include "server/entry/pause_meter.h"
#include "server/lane/runtime.h"
#include "server/lane/thread_name.h"

namespace gyre {

class PauseTimer {
 public:
  // Both must outlive this.
  PauseTimer(Clock& clock, PauseMeter& meter)
      : thread_([&clock, &meter, stop = stop_.get_future()] {
          NameThisThread("pauses");
          do {
            meter.Tick(clock.Read().steady);
          } while (stop.wait_for(PauseMeter::kTickEvery) == std::future_status::timeout);
        }) {}
  ~PauseTimer() {  // NOLINT(bugprone-exception-escape): the promise is set only here.
    stop_.set_value();
    thread_.join();
  }

 private:
  std::promise<void> stop_;  // Unlike Abseil's waits, that for a future ignores the time of day.
  std::thread thread_;
};

}  // namespace gyre
