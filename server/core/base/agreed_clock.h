// The time of day for timestamps, expiry and ballots. A node does not trust its own clock for that, because
// it may be minutes wrong after a boot. It goes by the median of the members' clocks (ClusterClock).
//
// What is known of that median is held against the steady clock. So a jump of the node's own clock shows at
// once, and the node still knows the time when the other members are gone.
#pragma once

#include <algorithm>
#include <cstdint>
#include <optional>

#include "server/core/base/time.h"

namespace gyre {

struct AgreedClock {
  // Bounds of some clock's Now::wall_offset_ms.
  struct Offsets {
    int64_t least = 0;
    int64_t most = 0;
  };

  uint64_t drift_ms = 0;
  std::optional<Offsets> median = {};         // between which it lay when a majority last showed it
  std::optional<int64_t> slowest_other = {};  // the lowest offset that another member may have

  // False after a start, until the clocks of a majority were heard and agree.
  bool checked() const { return median.has_value(); }

  // Milliseconds since 1970: this node's own time if that is within `drift_ms` of the median. While it is not
  // checked, the slowest clock that is known, so that nothing expires by one clock that is fast.
  uint64_t Ms(Now now) const {
    const int64_t own = now.wall_offset_ms();
    const auto drift = static_cast<int64_t>(drift_ms);
    int64_t offset = own;
    if (!median) {
      offset = std::min(own, slowest_other.value_or(own));
    } else if (own < median->most - drift || own > median->least + drift) {
      offset = median->least + (median->most - median->least) / 2;
    }
    return now.wall_ms + static_cast<uint64_t>(offset - own);
  }

  // The same, for a timestamp or the start of a time to live. There the slowest clock would be the harmful
  // one.
  uint64_t StartOfTtlMs(Now now) const { return checked() ? Ms(now) : now.wall_ms; }
};

}  // namespace gyre
