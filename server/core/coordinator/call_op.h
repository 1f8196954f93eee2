// The base class of operations. An operation is the state machine of one client call on its coordinator.
#pragma once

#include "server/core/coordinator/origin.h"

namespace gyre {

struct OpEnv;

// Each derived class has a static Begin, which validates the call and either refuses it or adds an operation
// to the OpTable. From then on, Coordinator passes it the events that carry its id. Not thread-safe.
//
// Invariant: an operation replies exactly once before it ends, unless it hands its call to a new operation.
class CallOp {
 public:
  CallOp(const CallOp&) = delete;
  CallOp& operator=(const CallOp&) = delete;
  virtual ~CallOp() = default;

  // An alarm is due. Alarms cannot be cancelled, so it may have been set in an earlier stage.
  virtual void OnAlarm(const Turn& turn) = 0;
  // The link to `node` has broken. Every operation is told, whether or not it uses that node.
  virtual void OnPeerLost(const Turn& turn, NodeId node) = 0;
  // The replicas of keys may have changed.
  virtual void OnLayoutsChanged(const Turn& turn) = 0;

  // Replies of replicas, which may be late or duplicated. `fence` identifies the sender's placement of keys
  // (Layout::fence). `asked` is the id under which the page was requested.
  virtual void OnStoreReply(const Turn&, NodeId /*from*/, uint64_t /*fence*/, const peer::StoreReply&) {}
  virtual void OnFetchReply(const Turn&, NodeId /*from*/, peer::FetchReply&&) {}
  virtual void OnFetchPageReply(const Turn&, NodeId /*from*/, OpId /*asked*/, peer::FetchPageReply&&) {}

  // An operation that lingers (op_table.h) must end now, with the replies that it has.
  virtual void StopLingering(const Turn&) {}

  // Adds the keyspace and key to an entry of the slow log.
  virtual void Describe(SlowCall& slow) const = 0;

 protected:
  CallOp(OpId id, OpEnv& env, const Origin& origin) : env_(env), origin_(origin) { origin_.op = id; }

  OpId id() const { return origin_.op; }
  OpEnv& env() const { return env_; }
  const Origin& origin() const { return origin_; }
  bool has_replied() const { return has_replied_; }

  void SetAlarm(Instant when) const;
  void Reply(const Turn& turn, CallResult&& result);
  void ReplyError(const Turn& turn, absl::Status status);
  // In place of a reply: a new operation takes over the call, while this one lingers.
  void HandOver() { has_replied_ = true; }

  // These three remove the operation from the table. The object stays valid until the current event returns.
  void End();                                        // after the reply
  void EndWithoutReply();                            // because a new operation takes over the call
  void Fail(const Turn& turn, absl::Status status);  // ReplyError, and End

 private:
  OpEnv& env_;
  Origin origin_;
  bool has_replied_ = false;
};

}  // namespace gyre
