// How long a call may wait for others, so that they share a message. Internal to the SDK.
//
// Among many nodes, the calls that one answer sets free go to many different ones. So most messages carry
// one call, however many are in flight. A message costs several times as much as a call, and under full load
// these small messages queue up. A call had better spend a part of that time in the client, where others
// join it. While round trips stay near the fastest one, no call waits.
#pragma once

#include <algorithm>
#include <array>
#include <atomic>
#include <variant>

#include "client/sdk/transport/pace.h"

namespace gyre {
inline namespace sdk_v1 {

// Threads: any; of two samples at a time one may be lost.
class Congestion {
 public:
  using Duration = TimePoint::duration;

  void SetMembers(size_t members) { spread_.store(members > kFewMembers, std::memory_order_relaxed); }

  // `took`: from its sending to its answer.
  void NoteAnswered(const Request& request, Duration took) {
    if (!spread_.load(std::memory_order_relaxed)) return;
    Kind& kind = kinds_[request.index()];
    kind.median.Add(took);
    // It rises by itself, because the nodes or the network may have become slower for good.
    const Duration fastest = kind.fastest.load(std::memory_order_relaxed);
    kind.fastest.store(std::min(took, fastest + fastest / 65536), std::memory_order_relaxed);
  }

  // `in_flight`: the calls of this client to all nodes.
  Duration HoldFor(const Request& request, size_t in_flight, Duration time_allowed) const {
    if (in_flight <= kFewCalls || !spread_.load(std::memory_order_relaxed)) return {};
    const Kind& kind = kinds_[request.index()];
    const Duration queued = kind.median.usual() - kind.fastest.load(std::memory_order_relaxed) - kJitter;
    return std::max(Duration{}, std::min({queued / 2, time_allowed / 16, kHoldMax}));
  }

 private:
  static constexpr size_t kFewMembers = 8;
  static constexpr size_t kFewCalls = 256;
  static constexpr Duration kJitter = std::chrono::milliseconds(5);
  static constexpr Duration kHoldMax = std::chrono::milliseconds(100);

  // Gets must not wait because puts are slow.
  struct Kind {
    Pace median;
    std::atomic<Duration> fastest{std::chrono::seconds(1)};
  };

  std::atomic<bool> spread_ = false;
  std::array<Kind, std::variant_size_v<Request>> kinds_;
};

}  // namespace sdk_v1
}  // namespace gyre
