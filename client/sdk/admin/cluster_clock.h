// The cluster's time of day, for commands that date something or judge an expiry. The clock of the machine
// that runs them may be wrong, and no peer checks it.
#pragma once

#include <chrono>
#include <cstdint>

#include "gyre/admin.h"

namespace gyre {

// Asks once, and counts on by the steady clock.
class ClusterClock {
 public:
  static absl::StatusOr<ClusterClock> Ask(AdminClient admin) {
    const absl::StatusOr<uint64_t> now_ms = admin.NowMs();
    if (!now_ms.ok()) return now_ms.status();
    return ClusterClock(*now_ms);
  }
  static ClusterClock OfThisMachine() { return ClusterClock(Read<std::chrono::system_clock>()); }

  // Since 1970.
  uint64_t NowMs() const { return offset_ms_ + Read<std::chrono::steady_clock>(); }

 private:
  explicit ClusterClock(uint64_t now_ms) : offset_ms_(now_ms - Read<std::chrono::steady_clock>()) {}

  template <typename Source>
  static uint64_t Read() {
    return static_cast<uint64_t>(Source::now().time_since_epoch() / std::chrono::milliseconds(1));
  }

  uint64_t offset_ms_;
};

}  // namespace gyre
