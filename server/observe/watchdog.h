// Watches the lane, the commit thread and the control thread. When one hangs, it tells the log, /livez and
// systemd, and it sees to it that SIGTERM still ends the process.
//
// It runs for the whole life of the process, on a thread that takes no lock of the node. So systemd also
// hears from a node that opens or rebuilds its store, or drains.
//
// Threads: any.
#pragma once

#include <absl/base/thread_annotations.h>
#include <absl/status/status.h>
#include <absl/synchronization/mutex.h>
#include <atomic>
#include <chrono>
#include <functional>
#include <future>
#include <memory>
#include <string>
#include <thread>

#include "server/lane/pulse.h"
#include "server/observe/metrics.h"
#include "server/observe/stall_detector.h"

namespace gyre {

class Watchdog {
 public:
  // `limit`: limits.thread_stall_ms. `go_on` says false while a signal to end the process waits to be taken;
  // it is called on the watchdog's thread.
  Watchdog(std::chrono::milliseconds limit, std::function<bool()> go_on);
  ~Watchdog();

  // For the threads to beat. One thread at a time may use each.
  std::shared_ptr<Pulse> lane() const { return pulses_[0]; }
  std::shared_ptr<Pulse> commit() const { return pulses_[1]; }
  std::shared_ptr<Pulse> control() const { return pulses_[2]; }

  // The signal to end the process was taken. From here on, and while such a signal waits, the watchdog ends
  // the process with exit code 1 as soon as a thread hangs, or when a clean end takes too long.
  void ProcessEnds() { ending_ = true; }

  // UNAVAILABLE, naming the threads, while any hangs.
  absl::Status alive() const;
  // For how long the commit thread has made no progress; 0 up to two seconds.
  std::chrono::milliseconds commit_stall() const { return stalls()[1].time; }

  // `metrics` must not be read after this object is gone.
  void AddMetrics(Metrics& metrics) const;

 private:
  PerWatchedThread<Stall> stalls() const;
  void Watch();
  void Publish(const PerWatchedThread<Stall>& stalls);
  [[noreturn]] static void EndProcess(const std::string& why);

  const std::chrono::milliseconds limit_;
  const std::function<bool()> go_on_;
  const PerWatchedThread<std::shared_ptr<Pulse>> pulses_ = {
      std::make_shared<Pulse>(), std::make_shared<Pulse>(), std::make_shared<Pulse>()};
  std::atomic<bool> ending_ = false;
  mutable absl::Mutex mutex_;
  PerWatchedThread<Stall> stalls_ ABSL_GUARDED_BY(mutex_);
  std::promise<void> stop_;  // unlike Abseil's waits, that for a future ignores the time of day
  std::thread watching_;
};

}  // namespace gyre
