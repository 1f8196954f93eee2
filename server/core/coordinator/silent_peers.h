// Finds out quickly that a node to which calls are forwarded has stopped responding.
//
// The failure detector takes seconds, and a late reply alone proves nothing, because the call may be waiting
// for a disk or a distant replica. So a node whose reply is late gets a ping, which its event loop answers at
// once. If it does not, it is *silent*, and other replicas coordinate its keys until it answers again. A
// wrong verdict costs competing Paxos rounds, but never correctness.
//
// A node that seldom forwards would find that out only by a call that fails. So a member of the same region
// also counts as silent once its heartbeat is overdue.
//
// Not thread-safe.
#pragma once

#include <absl/container/flat_hash_map.h>
#include <optional>

#include "server/core/layout/replica_set.h"
#include "server/core/message/turn.h"

namespace gyre {

class SilentPeers {
 public:
  // How long a call with `timeout` waits before the ping, and again for the ping's answer.
  static Duration Patience(Duration timeout);
  // To be called each time that a forwarded call has waited for `patience`. The ping also gets the time of
  // two round trips, and that for the transfer of the call's `bytes`.
  void NoteLateReply(const Turn& turn, NodeId node, Duration patience, size_t bytes);

  void NoteReply(const Turn& turn, NodeId node);
  void NotePingAnswered(const Turn& turn, NodeId node, OpId op);
  // The next heartbeat of `node` is due within `interval`.
  void NoteHeartbeat(const Turn& turn, NodeId node, Duration interval);
  void Forget(NodeId node) {
    peers_.erase(node);
    overdue_at_.erase(node);
  }

  // Pings a silent node again from time to time, because messages can be lost.
  bool IsSilent(const Turn& turn, NodeId node);
  // The first replica that is up, and neither silent nor impaired (message/conditions.h). If there is none,
  // an impaired one comes before a silent one. Zero if none is up. A round does not need its proposer's disk.
  // But a full or stalled disk cannot store a new layout, and forwarded calls would wait for that.
  // `avoided` counts as silent.
  NodeId FirstResponsive(const Turn& turn, const ReplicaSet& replicas, NodeId avoided);

 private:
  struct Peer {
    Instant heard_at;
    std::optional<Instant> unanswered_since;  // The first ping after `heard_at`.
    bool silent = false;
    Instant pinged_at;
    Duration round_trip = {};
    Instant round_trip_valid_until;       // It may have been measured during an overload.
    std::optional<Duration> unconfirmed;  // A round trip that is being measured again.
  };
  static Duration RoundTrip(const Turn& turn, NodeId node, const Peer& peer);
  static void Ping(const Turn& turn, NodeId node, Peer& peer);

  absl::flat_hash_map<NodeId, Peer> peers_;          // Linked nodes that have been late at least once.
  absl::flat_hash_map<NodeId, Instant> overdue_at_;  // Of their next heartbeats.
};

}  // namespace gyre
