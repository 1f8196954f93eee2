// What a node knows of its own restart and of its peers' restarts, so that no client notices one.
//
// A node that is to stop says so first. Each peer then begins nothing more with it, and *releases* it when
// the calls that it began before have ended. docs/design/restarts.md has the whole sequence.
#pragma once

#include <absl/container/flat_hash_set.h>
#include <functional>
#include <map>
#include <optional>
#include <vector>

#include "server/core/message/turn.h"

namespace gyre {

// A value of its node. Not thread-safe.
class Restarts {
 public:
  // A peer may hang, and then never releases this node.
  static constexpr Duration kReleasePatience = Seconds(2);
  // Longer than all stages of a stop. A peer that is still linked by then does not stop after all.
  static constexpr Duration kStopMax = Seconds(10);

  // This node is to stop. The peers that are up must be told.
  void Stop(const Turn& turn);
  bool stopping() const { return patience_.has_value(); }
  // It may end: each peer has released it, or has had its time.
  bool released() const { return awaited_.empty(); }

  // `op` is that of the message, and `next_op` that of this node's next call. Keeps `up` free of the peers
  // that stop.
  void Heard(const Turn& turn, NodeId from, OpId op, const peer::Notices& state, OpId next_op,
             absl::flat_hash_set<NodeId>& up);
  // The link has broken. True: that peer had said that it stops.
  bool PeerLost(NodeId node);
  // Returns the peers that are released now, and must be told. `any_before` is Coordinator::AnyBefore.
  std::vector<NodeId> Tick(Instant now, const std::function<bool(OpId)>& any_before);
  // Returns the peers that have said that they stop, and serve all the same. They count as up again.
  std::vector<NodeId> TakeStayers(Instant now);
  std::optional<Instant> next_deadline() const;
  // Adds what `to` must know.
  void Stamp(NodeId to, peer::Notices& state) const;

  // That peer stops, but waits for this call.
  bool WaitsFor(NodeId node, OpId op) const {
    const auto leaver = leavers_.find(node);
    return leaver != leavers_.end() && op < leaver->second.begun_before;
  }
  // Sorted; they are still linked.
  std::vector<NodeId> stopping_peers() const;

 private:
  struct Leaver {
    OpId said_by = 0;       // its message; an earlier one that comes late is no news
    OpId begun_before = 0;  // these calls of this node may need it
    Instant gone_by;        // at the latest, if the message was of its present life
    bool released = false;
  };

  std::optional<Instant> patience_;
  absl::flat_hash_set<NodeId> awaited_;
  std::map<NodeId, Leaver> leavers_;
};

}  // namespace gyre
