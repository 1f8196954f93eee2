// The page of a scan, as it is filled from one range of the ring after the other.
//
// 300 nodes have 4,800 ranges. If a page ended with its range, a scan of ten keys would take 4,800 calls. So
// the coordinator goes on while ranges are sparse, and reads several of them at once.
#pragma once

#include <string>

#include "server/core/coordinator/scan_merge.h"

namespace gyre {

// A value of a coordinator's operation.
class ScanPage {
 public:
  static constexpr size_t kRangesAtOnceMax = 32;

  // Once it is due, it is sent with the ranges that it has.
  ScanPage(const ScanCall& call, Instant now, Instant deadline);

  // Appends what a client sees of the next range. `next_range`: as of its ScanPlan. After an error, the page
  // is as before.
  absl::Status Add(const ScanCall& call, const KeyspaceSpec& keyspace, const ScanMerge::Merged& merged,
                   const std::string& next_range, uint64_t now_ms);
  // It has made progress. So it can be sent, whatever becomes of the next range.
  bool begun() const { return ranges_ > 0; }
  bool full() const { return full_; }
  Instant due_at() const { return due_at_; }

  // How many ranges to read next, by how dense the earlier ones were; and the limits of each.
  size_t NextRanges() const;
  void Limit(peer::FetchPage& page) const;

  ScanResult& result() { return result_; }

 private:
  ScanResult result_;
  size_t rows_wanted_;
  Instant due_at_;
  size_t ranges_ = 0;
  // What was read, with tombstones and with keys that lack the prefix.
  size_t rows_ = 0;
  size_t bytes_ = 0;
  bool full_ = false;
};

}  // namespace gyre
