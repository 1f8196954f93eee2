// Writes what took long to the log, and counts it.
#pragma once

#include <absl/base/thread_annotations.h>
#include <array>
#include <atomic>
#include <cstdint>
#include <thread>
#include <vector>

#include "proto/support/line_budget.h"
#include "server/lane/inbox.h"
#include "server/lane/runtime.h"
#include "server/observe/metrics.h"

namespace gyre {

// On a thread of its own: a lane that is slow already should not also format lines. At most
// kLinesPerSecond lines of each kind (calls; a replica's parts in them) are written; how many were left out
// is said once that is over. Every slow call is counted, in gyre_slow_requests_total.
//
// Threads: Took from any. Ownership: the metrics must outlive this.
class SlowLog : public SlowWatch {
 public:
  static constexpr int kLinesPerSecond = 10;
  static constexpr size_t kWaitingMax = 1024;  // for the thread; beyond, they are left out

  explicit SlowLog(Metrics& metrics);
  // Writes what waits.
  ~SlowLog() override;

  void Took(std::vector<SlowWork> work) override;

 private:
  void Loop();
  void Write(const SlowWork& work);
  void SayLeftOut();

  std::array<Counter*, kOperations> slow_{};
  Inbox<SlowWork> waiting_;
  std::atomic<uint64_t> left_out_ = 0;
  LineBudget calls_{kLinesPerSecond};
  LineBudget rows_{kLinesPerSecond};
  std::thread thread_;
};

}  // namespace gyre
