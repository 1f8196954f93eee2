// The interface between a Node and the parts of it that work on their own initiative, such as anti-entropy.
#pragma once

#include <optional>

#include "server/core/message/turn.h"

namespace gyre {

// The result of a comparison that a job has demanded from anti-entropy (Exchange::Ask).
struct RepairOutcome {
  OpId id = 0;
  bool ok = false;          // Each difference is repaired, on disk.
  bool unreadable = false;  // It has failed only because the peer cannot read some leaves.
};

// Receives the answers to requests whose ids it got from the RequestRouter. An answer may be late, repeated,
// or meant for an earlier run of this node, so an owner must ignore ids that it does not await. It may move
// from an answer that it gets by reference. Not thread-safe.
class RequestOwner {
 public:
  RequestOwner() = default;
  RequestOwner(const RequestOwner&) = delete;  // The router has its address.
  RequestOwner& operator=(const RequestOwner&) = delete;
  virtual ~RequestOwner() = default;

  // From this node.
  virtual void OnPageRead(const Turn&, OpId, peer::FetchPageReply&) {}
  virtual void OnErased(const Turn&, const RowErased&) {}
  virtual void OnRepairEnded(const Turn&, const RepairOutcome&) {}

  // From any node, including this one.
  virtual void OnStoreReply(const Turn&, NodeId /*from*/, OpId, const peer::StoreReply&) {}
  virtual void OnFetchReply(const Turn&, NodeId /*from*/, OpId, peer::FetchReply&) {}
  virtual void OnPageReply(const Turn&, NodeId /*from*/, OpId, peer::FetchPageReply&) {}
  virtual void OnForwardReply(const Turn&, NodeId /*from*/, OpId, CallResult&) {}
};

// The node passes each of these events to all its jobs, in a fixed order.
class BackgroundJob : public RequestOwner {
 public:
  // Called once in every turn, also before the node has a layout. It ends when the node shuts down, or finds
  // that its store is an older copy.
  virtual void Tick(const Turn& turn) = 0;
  // The time on the steady clock by which the job needs a tick, or nullopt if it waits for an input.
  virtual std::optional<Instant> next_deadline() const = 0;

  // Some key may have other replicas: a rebalance has begun or ended, or a node was removed or declared dead.
  // It also announces the first layout.
  virtual void OnReplicasChanged(const Turn&) {}
  // Any change of the layouts, or of the members' steps in a rebalance. It follows OnReplicasChanged.
  virtual void OnLayoutsChanged(const Turn&) {}

  virtual void OnPeerUp(const Turn&, NodeId) {}
  // The link has broken, so requests to that peer will not be answered.
  virtual void OnPeerLost(const Turn&, NodeId) {}
};

}  // namespace gyre
