// Whether this replica may still be owed hints from an outage.
//
// Suppose that the replicas A and B were down while C and a fallback acknowledged a put. Until the hints have
// arrived, a quorum of A and B misses that put, and a delete that relies on their answers removes nothing. So
// each replica says in its answers whether it expects hints, and a read that has only such answers also
// consults the other replicas (coordinator/fanout.h).
//
// Every member's heartbeat says whether it holds such hints (heartbeat/heartbeat_sender.h). That counts only
// after an outage that this node has noticed. Under overload, the hints of late writes come and go all the
// time, and further reads would add to the load.
#pragma once

#include <absl/container/flat_hash_set.h>
#include <optional>

#include "server/core/message/turn.h"

namespace gyre {

// Not thread-safe.
class ExpectedHints {
 public:
  // How long each sign of an outage or of a hint counts. It spans two heartbeats of a large cluster.
  static constexpr Duration kMemory = Seconds(10);
  // Links come up one by one. For this long after each, a member that was not heard may hold hints.
  static constexpr Duration kReconnecting = Seconds(3);

  void OnPeerUp(const Turn& turn);
  void OnPeerLost(const Turn& turn, NodeId node);
  void OnHeartbeat(const Turn& turn, NodeId from, bool owes_hints);
  // A node that is paused keeps its links, and notices its outage only by a gap between ticks.
  // REQUIRES: a running node calls it at least once a second.
  void OnTick(Instant now) {
    if (WasPaused(now)) {
      owed_until_ = now + kMemory;
      resumed_until_ = now + kReconnecting;
    }
    last_tick_ = now;
  }

  bool any(Instant now) const { return now < owed_until_ || IsReconnecting(now); }
  // Whether this node has just resumed or regained a link, so that a peer which seems down may follow.
  bool IsReconnecting(Instant now) const {
    return WasPaused(now) || now < resumed_until_ || (some_unheard_ && LinkedWithin(kReconnecting, now));
  }

 private:
  // Peers use fallbacks for a node that has been silent for three seconds.
  bool WasPaused(Instant now) const { return last_tick_ && now - *last_tick_ > Millis(2500); }
  bool LinkedWithin(Duration time, Instant now) const { return linked_at_ && now - *linked_at_ < time; }
  void FindUnheard(const Turn& turn);

  Instant owed_until_;
  Instant resumed_until_;
  std::optional<Instant> linked_at_;  // when a peer last came up
  std::optional<Instant> last_tick_;
  absl::flat_hash_set<NodeId> heard_;  // on their current links
  bool some_unheard_ = false;
};

}  // namespace gyre
