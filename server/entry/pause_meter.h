// Measures for how long the whole process has recently stood still, as under SIGSTOP or heavy swapping.
//
// A call's timeout is relative, and counts from when the node reads the call. Suppose that a put with a
// timeout of one second waits in a socket while the node is paused for five. Its caller gives up, and writes
// the key again through another node. Without this meter, the resumed node would give the old put a full
// second, and the newest timestamp.
#pragma once

#include <absl/base/thread_annotations.h>
#include <absl/synchronization/mutex.h>
#include <array>
#include <cstddef>
#include <numeric>
#include <optional>

#include "server/core/base/time.h"

namespace gyre {

// Thread-safe. It has no clock; PauseTimer feeds it.
class PauseMeter {
 public:
  static constexpr Duration kTickEvery = Millis(100);
  // A pause counts for this many ticks, in which the node reads what has piled up in its sockets.
  static constexpr size_t kTicksRemembered = 10;

  void Tick(Instant now) {
    const absl::MutexLock lock(&mutex_);
    pauses_[ticks_++ % kTicksRemembered] = PauseSinceTick(now);
    last_tick_ = now;
  }

  // How long a call that is read now may have waited because of pauses. It overestimates each pause by up to
  // kTickEvery, and may miss one that is shorter than twice that. It includes a pause that the next Tick has
  // yet to notice, because any thread may be the first to wake. Zero before the first Tick.
  Duration Recent(Instant now) const {
    const absl::MutexLock lock(&mutex_);
    return std::accumulate(pauses_.begin(), pauses_.end(), PauseSinceTick(now));
  }

 private:
  Duration PauseSinceTick(Instant now) const ABSL_SHARED_LOCKS_REQUIRED(mutex_) {
    const Duration gap = now - last_tick_.value_or(now);
    return gap > 2 * kTickEvery ? gap : Duration();
  }

  mutable absl::Mutex mutex_;
  std::optional<Instant> last_tick_ ABSL_GUARDED_BY(mutex_);
  std::array<Duration, kTicksRemembered> pauses_ ABSL_GUARDED_BY(mutex_) = {};
  size_t ticks_ ABSL_GUARDED_BY(mutex_) = 0;
};

}  // namespace gyre
