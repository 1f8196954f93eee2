// Waits until calls no longer arrive.
#include "server/orderly_stop.h"

#include <poll.h>
#include <utility>

#include "server/core/coordinator/restarts.h"

namespace gyre {

// Unary calls are not waited for: their clients cannot be told, and only a refusal sends them elsewhere.
void GiveNotice(const Backend& backend) {
  constexpr int kLookEveryMs = 10;
  constexpr Duration kQuiet = Millis(300);  // an SDK fetches a topology at most every 250 ms
  const auto now = [&] { return backend.clock.Read().steady; };
  backend.inbox.Push(AnnounceStop{});
  backend.entry.Reach(Entry::Stage::kStopping);
  Instant quiet_at = now() + kQuiet;
  uint64_t calls = backend.counters.session_calls;
  for (const Instant end = now() + Restarts::kReleasePatience; now() < end; poll(nullptr, 0, kLookEveryMs)) {
    if (const uint64_t before = std::exchange(calls, backend.counters.session_calls); before != calls)
      quiet_at = now() + kQuiet;
    const NodeNumbers lane = backend.lane_stats.Read();
    const bool clients_gone = backend.counters.sessions_open == 0 || now() >= quiet_at;
    if (!lane.confirmed || (lane.released && clients_gone)) return;
  }
}

}  // namespace gyre
