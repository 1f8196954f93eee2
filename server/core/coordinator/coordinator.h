// The coordinator starts an operation for each client call, and passes each event to its operation.
//
// The protocol itself is in the operations. Begin with write_op.h for puts and deletes, and read_op.h for
// gets.
#pragma once

#include <optional>
#include <span>
#include <utility>

#include "server/core/coordinator/op_env.h"

namespace gyre {

// Each call gets exactly one reply, by its deadline. Events for operations that have ended are ignored.
// Not thread-safe.
class Coordinator {
 public:
  // `first_op` is above every operation id of this node's earlier runs. All references but `limits` must
  // outlive the coordinator.
  Coordinator(const NodeLimits& limits, Replica& replica, const RegisterAcceptor& acceptor,
              const StepFilter& step_filter, const AgreedClock& clock, const Restarts& restarts,
              OpId first_op);

  // A call from a client, or one that a peer has forwarded. `deadline` is on the steady clock.
  void Begin(const Turn& turn, const Origin& origin, Call&& call, Instant deadline);
  void Refuse(const Turn& turn, const Origin& origin, absl::Status status) {
    replies_.Fail(turn, origin, std::move(status));
  }

  // Replies from nodes, including this one. See CallOp for `fence`.
  void StoreReply(const Turn& turn, NodeId from, uint64_t fence, OpId id, const peer::StoreReply& reply);
  void FetchReply(const Turn& turn, NodeId from, OpId id, peer::FetchReply reply);
  void FetchPageReply(const Turn& turn, NodeId from, OpId asked, peer::FetchPageReply reply);
  void ForwardReply(const Turn& turn, NodeId from, OpId id, CallResult result);
  void PingAnswered(const Turn& turn, NodeId from, OpId id) {
    env_.silent_peers.NotePingAnswered(turn, from, id);
  }
  void HeartbeatHeard(const Turn& turn, NodeId from, Duration interval) {
    env_.silent_peers.NoteHeartbeat(turn, from, interval);
  }

  // Results from this node's disk.
  void Resume(const Turn& turn, OpId id);  // The row that a write waits for has been loaded.
  void RowUnreadable(const Turn& turn, OpId id, const absl::Status& status);
  void Probed(const Turn& turn, OpId id, bool empty);  // See PutPageOp::OnLocalProbe.
  void ClockAdvanced(const Turn& turn);                // Writes that wait for a timestamp may try again.

  // Changes of the node's state.
  void PeerLost(const Turn& turn, NodeId node);
  void LayoutsChanged(const Turn& turn);
  void Drain(const Turn& turn);
  void SetClockIsOff(bool off) { env_.clock_is_off = off; }
  void SetLimits(const NodeLimits& limits) { env_.limits = limits; }
  void SetFull(FullPartitions full) { env_.full_partitions = std::move(full); }

  void Tick(const Turn& turn);
  std::optional<Instant> next_deadline() const {
    if (env_.replace_gate.has_next() || env_.register_gate.has_next()) return Instant();
    return Earlier(proposer_.next_deadline(), ops_.next_alarm());
  }

  RegisterProposer& proposer() { return proposer_; }
  const RegisterProposer& proposer() const { return proposer_; }
  // Replies to the linearizable calls that have finished, or passes their results to a SettleOp. To be called
  // after each input.
  void ReplyToEnded(const Turn& turn);

  // Prefetches these operations into the CPU cache.
  void Expect(std::span<const OpId> ids) const;

  // Operations that begin from now on have this id or a higher one.
  OpId next_op() const { return ops_.next_id(); }
  // Whether an operation with a lower id is still running or lingering.
  bool AnyBefore(OpId id) const { return ops_.AnyBefore(id); }
  OpId OldestOp() const { return ops_.Oldest(); }
  size_t calls_in_flight() const { return ops_.calls_in_flight(); }
  uint64_t forwards_refused() const { return replies_.forwards_refused(); }
  size_t timers() const { return ops_.alarms(); }

 private:
  template <typename Op, typename... Parameters, typename... Arguments>
  void Dispatch(OpId id, void (Op::*handler)(Parameters...), Arguments&&... arguments);

  OpEnv env_;  // Declared first, because operations use it in their destructors.
  OpTable ops_;
  ReplySender replies_;
  RegisterProposer proposer_;
};

}  // namespace gyre
