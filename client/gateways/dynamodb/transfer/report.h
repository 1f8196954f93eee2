// What an import or an export prints. Threads: any.
#pragma once

#include <absl/synchronization/mutex.h>
#include <chrono>
#include <cstdint>
#include <cstdio>
#include <string>

namespace gyre::dynamodb {

// Prints one line, which is wrapped on a terminal. Control characters, which a file may bring, become spaces.
void Say(std::FILE* to, std::string line);

// A line on stderr at the start, and then every five seconds. So it also suits the log of a job.
class Progress {
 public:
  // In items. A `total` of 0 is not known.
  Progress(std::string doing, uint64_t done, uint64_t total);
  void Add(uint64_t items);

 private:
  using Clock = std::chrono::steady_clock;
  std::string Reached(uint64_t added) const;

  const std::string doing_;
  const uint64_t done_before_;
  const uint64_t total_;
  const Clock::time_point begun_ = Clock::now();
  absl::Mutex mutex_;
  uint64_t added_ ABSL_GUARDED_BY(mutex_) = 0;
  Clock::time_point shown_ ABSL_GUARDED_BY(mutex_) = begun_;
};

}  // namespace gyre::dynamodb
