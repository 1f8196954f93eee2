// The time of day that ballots and the expiry of locks go by: this node's, unless that is further from the
// members' median than clocks may be. The median is held against the steady clock, so a jump shows at once.
#pragma once

#include <cstdint>
#include <optional>

#include "server/core/base/time.h"

namespace gyre {

struct AgreedClock {
  uint64_t drift_ms = 0;
  std::optional<Now> median;  // when it was last taken

  // Since 1970.
  uint64_t Ms(Now now) const {
    if (!median) return now.wall_ms;
    const uint64_t agreed =
        median->wall_ms + static_cast<uint64_t>((now.steady - median->steady).value / 1000);
    return now.wall_ms <= agreed + drift_ms && agreed <= now.wall_ms + drift_ms ? now.wall_ms : agreed;
  }
};

}  // namespace gyre
