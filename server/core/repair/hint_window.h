// Flow control for the deliveries of hints to one target.
#pragma once

#include <algorithm>
#include <cassert>
#include <cstddef>

#include "server/core/message/links.h"

namespace gyre {

// A delivery is first *loading* its rows, and then *sending* until it ends. A hint does not say how large its
// row is, so only a few rows are loaded at a time, and only while few bytes are unacknowledged.
//
// Invariant: the limit on deliveries stays between kLoadingMax and kDeliveriesMax. Not thread-safe.
class HintWindow {
 public:
  static constexpr size_t kLoadingMax = 128;
  static constexpr size_t kDeliveriesMax = 2048;
  static constexpr Duration kTimeout = Seconds(5);  // After this time a delivery is overdue.

  bool idle() const { return loading_ + sending_ == 0; }
  bool may_load() const {
    return loading_ < kLoadingMax && loading_ + sending_ < limit_ &&
           bytes_ + loading_ * last_bytes_ < bytes_max_;
  }
  bool may_send() const { return bytes_ < bytes_max_; }

  void BeginLoading() {
    assert(may_load());
    ++loading_;
  }
  void EndLoading() {
    assert(loading_ > 0);
    --loading_;
  }
  // Includes EndLoading.
  void BeginSending(size_t bytes) {
    assert(may_send());
    EndLoading();
    ++sending_;
    bytes_ += bytes;
    last_bytes_ = bytes;
  }
  void EndSending(size_t bytes) {
    assert(sending_ > 0);
    assert(bytes_ >= bytes);
    --sending_;
    bytes_ -= bytes;
  }

  // To be called for each reply. A delivery costs the target a read. If it takes much longer than the fastest
  // one, the target's disk has a queue, which delays its clients too.
  void Adapt(Duration round_trip, size_t link_window_bytes) {
    constexpr Duration kQueueingMax = Millis(100);
    bytes_max_ = link_window_bytes;
    fastest_ = std::min(fastest_, round_trip);
    limit_ = std::clamp(round_trip < fastest_ + kQueueingMax ? limit_ + 1 : limit_ - 1, kLoadingMax,
                        kDeliveriesMax);
  }
  // To be called after a refusal or a timeout.
  void Shrink() { limit_ = kLoadingMax; }

 private:
  size_t loading_ = 0;
  size_t sending_ = 0;
  size_t limit_ = kLoadingMax;  // for the sum of those two
  size_t bytes_ = 0;            // of the deliveries that are sending
  size_t bytes_max_ = Links::kWindowFirst;
  size_t last_bytes_ = 0;  // The size of the last delivery, as an estimate for the next ones.
  Duration fastest_ = kTimeout;
};

}  // namespace gyre
