// Tells of rows that this node had lost without an error, and got back from another replica.
#pragma once

#include <spdlog/spdlog.h>
#include <utility>

#include "server/core/base/time.h"
#include "server/datadir/store_damage.h"

namespace gyre {

// For one thread.
class HealedRows {
 public:
  // `damage` adds them up, because the rebuild that often follows resets the lane's count. It must outlive
  // this.
  explicit HealedRows(StoreDamage& damage) : damage_(damage) {}

  // `healed`: NodeNumbers::rows_healed. Logs at most one line a minute.
  void Look(uint64_t healed, Instant now) {
    damage_.Healed(healed - std::exchange(counted_, healed));
    if (healed == logged_ || now < log_at_) return;
    log_at_ = now + Seconds(60);
    spdlog::error(
        "this node had silently lost {} old rows, and got them back from other replicas. It is scrubbing its "
        "store to find more. Check its disk, and see docs/operating/disks.md",
        healed - std::exchange(logged_, healed));
  }

 private:
  StoreDamage& damage_;
  uint64_t counted_ = 0;
  uint64_t logged_ = 0;
  Instant log_at_;
};

}  // namespace gyre
