// Replicates the record of one write: sends it, counts acknowledgements, and stores hints for the replicas
// that did not acknowledge it.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "server/core/coordinator/op_env.h"
#include "server/core/coordinator/write_route.h"

namespace gyre {

// A part of WriteOp, which stores the coordinator's own copy. The coordinator acknowledges that copy as any
// other node does. It counts towards W, but the others can also reach W without it.
//
// Invariants: the record never changes after Start. The quorum has one slot for each node of the route, and
// counts each at most once. Every deferred slot is also marked for resending.
class Replicator {
 public:
  // `env` and `row_key` must outlive it. Replies and alarms carry the id `op`.
  Replicator(OpEnv& env, OpId op, const std::string& row_key, const WriteRoute& route)
      : env_(env), op_(op), row_key_(row_key), route_(route) {}

  // Sends the record to all other nodes of the route. `cut` is the stable cut under which the record was
  // made. The nodes that count towards W are asked for `check`, and remember `attempt` unless its id is
  // empty.
  void Start(const Turn& turn, RecordBytes record, Timestamp cut, peer::OrderCheck check,
             const peer::Attempt& attempt);
  // For a strict write, after Start: sends the record to the fallbacks in `holders`, as hints. Their replies
  // never count towards W.
  void SendToFallbacks(const Turn& turn, const ReplicaSet& holders);
  // A refilling replica cannot object. So its acknowledgement counts only once the other replicas have
  // answered, or after a quarter of the time to `deadline`, and a second at most.
  void OnReply(const Turn& turn, NodeId from, uint64_t fence, const peer::StoreReply& reply,
               Instant deadline);
  // To be called at each alarm while the verdict is pending.
  void OnAlarm(const Turn& turn);
  // Continues with the route of a new layout. Replies of nodes that keep their role still count.
  void Reroute(const Turn& turn, const WriteRoute& route);
  // Once the verdict is in, copies that are still deferred are not sent, and count as failed.
  void DropDeferred();
  // Asks this node's Replica to store a hint for each other primary replica, unless that replica or its
  // fallback has acknowledged. Failed writes do so too. These hints never count towards W. If
  // there is no room for one, anti-entropy repairs the replica.
  void StoreHints(const Turn& turn, bool coordinates_as_fallback) const;

  const WriteRoute& route() const { return route_; }
  // REQUIRES for the rest: Start was called.
  const Quorum& quorum() const { return quorum_; }
  // Whether a node of the route was down when its copy was to be sent.
  bool has_skipped_node() const { return has_skipped_node_; }
  // Includes the nodes of SendToFallbacks.
  bool all_answered() const { return quorum_.all_answered() && fallbacks_awaited_ == 0; }
  const std::string& record() const { return *record_; }
  bool was_rerouted() const { return was_rerouted_; }
  int fallback_acks() const;
  // A node that has answered RESOURCE_EXHAUSTED, if any.
  NodeId exhausted() const { return exhausted_; }

 private:
  struct UncountedFallback {
    NodeId node;
    NodeId hint_for;
    std::optional<bool> stored = {};  // unset until it has answered
  };

  UncountedFallback* FindUncounted(NodeId node);
  bool FallbackHasHintFor(NodeId replica) const;
  bool CanReach(const Turn& turn, NodeId node) const;
  uint8_t CountWitnesses(const Turn& turn) const;
  void SendTo(const Turn& turn, int slot);
  bool AwaitsCompleteReplica() const;
  void CountHeldAcks();
  bool AdmitToRemoteLink(const Turn& turn, int slot);
  void Defer(const Turn& turn, int slot, Duration delay);

  OpEnv& env_;
  const OpId op_;
  const std::string& row_key_;
  WriteRoute route_;
  RecordBytes record_;
  // A copy that is sent late keeps this cut. A newer one might cover a delete that the record has not seen.
  Timestamp cut_;
  peer::Attempt attempt_;
  peer::OrderCheck check_ = peer::OrderCheck::kNone;
  bool was_rerouted_ = false;
  Quorum quorum_;
  Quorum::Slots held_ = 0;  // These refilling replicas have acknowledged, and count from `held_until_` on.
  Instant held_until_;
  NodeId exhausted_;
  Quorum::Slots deferred_ = 0;  // These get the record at the next alarm.
  Quorum::Slots resend_ = 0;    // These lack the record, and get it if the layout changes.
  bool has_skipped_node_ = false;
  uint8_t fallbacks_awaited_ = 0;  // of `uncounted_`
  std::vector<UncountedFallback> uncounted_;
};

}  // namespace gyre
