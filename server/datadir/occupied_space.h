// How much of its disk a node occupies: its store with the logs, and stores that were set aside.
#pragma once

#include <algorithm>
#include <atomic>
#include <cstdint>
#include <string>
#include <utility>

#include "server/datadir/files.h"
#include "storage/time/steady_now.h"

namespace gyre {

// Threads: Look from one, bytes from any.
class OccupiedSpace {
 public:
  explicit OccupiedSpace(std::string data_dir) : data_dir_(std::move(data_dir)) { Look(); }

  // To be called often. It lists the files every two seconds. A terabyte has 16,000, so it rests longer if
  // that would take over a hundredth of the time.
  void Look() {
    const absl::Time begun = SteadyNow();
    if (begun < rest_until_) return;
    bytes_ = BytesBelow(data_dir_);
    const absl::Time ended = SteadyNow();
    rest_until_ = ended + std::clamp(100 * (ended - begun), absl::Seconds(2), absl::Minutes(1));
  }
  uint64_t bytes() const { return bytes_; }

 private:
  const std::string data_dir_;
  std::atomic<uint64_t> bytes_ = 0;
  absl::Time rest_until_;
};

}  // namespace gyre
