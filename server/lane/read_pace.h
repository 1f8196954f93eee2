// How often reads of files have lately waited for the device, and how many rows a reader should take at once.
//
// A value. Rows that a cache had say nothing about the device, so only reads of files are counted.
#pragma once

#include <algorithm>
#include <cstddef>

#include "server/core/base/time.h"

namespace gyre {

class ReadPace {
 public:
  static constexpr size_t kBatchRowsMax = 16;
  static constexpr Duration kQuickRead{50};  // A quicker one has not waited for a device.

  // One batch: `waits` of its `file_reads` had to wait.
  void Count(size_t file_reads, size_t waits) {
    waits_per_read_ +=
        (static_cast<double>(waits) - waits_per_read_ * static_cast<double>(file_reads)) / kReadsOfAverage;
  }

  bool reads_wait() const { return waits_per_read_ > kWaitsThatMatter; }
  // About as many as make one wait.
  size_t batch_rows() const {
    if (waits_per_read_ * kBatchRowsMax <= 1) return kBatchRowsMax;
    return std::max<size_t>(1, static_cast<size_t>(1 / waits_per_read_));
  }
  // Whether a row that is in a cache would lose much time with the readers. If not, the lane need not look
  // for it first.
  bool DelaysCachedRows(size_t queued_rows, size_t free_threads) const {
    return waits_per_read_ > kFrequentWaits || (reads_wait() && queued_rows > free_threads * batch_rows());
  }

 private:
  static constexpr double kReadsOfAverage = 256;
  static constexpr double kWaitsThatMatter = 1.0 / 32;
  static constexpr double kFrequentWaits = 1.0 / 4;

  double waits_per_read_ = 1;  // a moving average
};

}  // namespace gyre
