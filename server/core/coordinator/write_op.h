// A put or delete: the quorum write.
//
//   1. Begin finds the key's replicas (sloppy_quorum.h), and forwards the call unless this node is the most
//      suitable of them (write_route.h).
//   2. Run loads this node's copy of the key (local_copy.h). Most writes need nothing else; some first read a
//      quorum (pre_read.h).
//   3. AddVersion gives the write a *dot* (this node's id and a timestamp), and applies it to the copy.
//   4. Replicate stores the resulting record, and sends it to all other replicas (replicator.h).
//   5. CheckQuorum replies to the client after W acknowledgements. If one of them objects to the dot
//      (objections.h), a new operation first repeats steps 2 to 5. That is the *second round*.
//   6. The write lingers (op_table.h) for the remaining replicas. Then StoreHintsAndEnd leaves a hint for
//      each that has not acknowledged and has no fallback, and repair/handoff.h delivers the hints.
//
// The steps differ by the kind of the write (WriteKind):
//
//   kind                | supersedes              | a replica objects to | a retry
//   --------------------+-------------------------+----------------------+--------------------------------
//   plain               | every lower dot         | any higher dot       | reads first (write_retry.h)
//   put with context    | what the context covers | a higher plain write | reads first
//   delete with context | what the context covers | nothing              | is simply applied again
//   restore             | no live value           | nothing              | reads first, as each attempt does
//
// Replicas object only if the write's quorum is a majority, and it has not read from a majority before.
//
// The *stable cut* is a timestamp up to which a replica has seen every write. It decides when tombstones may
// be garbage-collected (replica/cuts.h).
//
// Source: DeCandia et al., "Dynamo", sections 4.5 and 4.6.
#pragma once

#include <memory>
#include <optional>

#include "server/core/coordinator/local_copy.h"
#include "server/core/coordinator/objections.h"
#include "server/core/coordinator/pre_read.h"
#include "server/core/coordinator/replicator.h"

namespace gyre {

// Invariants: before Replicate the write has changed nothing, so it may be refused or restarted. From then on
// it may take effect whatever happens. Its only error is then UNKNOWN, and it always ends by
// StoreHintsAndEnd. A second round fails only with UNKNOWN, too.
class WriteOp final : public CallOp {
 public:
  // `call` is a PutCall or a DeleteCall.
  template <typename WriteCall>
  static void Begin(const Turn& turn, OpEnv& env, Origin origin, WriteCall&& call, Instant deadline);

  // `hint_for` is the replica for which this node is a fallback, or zero.
  WriteOp(OpId id, OpEnv& env, const Origin& origin, WriteRequest&& request, const WriteRoute& route,
          NodeId hint_for, Instant deadline);

  // Steps 2 to 4. If the write has to wait for its row, a pre-read or a timestamp, Run returns, and is later
  // called again from the top, because other writes may have changed the row.
  void Run(const Turn& turn);

  // The write has waited at the ReplaceGate, and may go on.
  void PassGate(const Turn& turn);

  void OnStoreReply(const Turn& turn, NodeId from, uint64_t fence, const peer::StoreReply& reply) override;
  void OnFetchReply(const Turn& turn, NodeId from, peer::FetchReply&& reply) override;
  void OnRowUnreadable(const Turn& turn, const absl::Status& status);
  void OnAlarm(const Turn& turn) override;
  void OnPeerLost(const Turn& turn, NodeId node) override;
  void OnLayoutsChanged(const Turn& turn) override;
  void StopLingering(const Turn& turn) override { StoreHintsAndEnd(turn); }
  void Describe(SlowCall& slow) const override;

 private:
  //   kPreparing ──▶ kReplicating ──▶ kLingering
  //     ▲    │
  //     │    ▼
  //   kPreReading          Both stages on the left can also lead to kAwaitingRestart.
  enum class Stage : uint8_t {
    kPreparing,        // It waits for its row, the ReplaceGate or a timestamp.
    kPreReading,       // It waits for the pre-read.
    kAwaitingRestart,  // The pre-read is unusable. The write starts over at `restart_at_`.
    kReplicating,      // It waits for W acknowledgements.
    kLingering,        // It has replied, and waits for the remaining replicas.
  };

  // What the first round passes on to the second.
  struct SecondRound {
    Timestamp above;  // Objections::above
    bool was_absent = false;
  };

  // The common case, in order. The new dot gets a counter above `above`.
  void AddVersion(const Turn& turn, WriteBase& base, Timestamp above = {});
  peer::OrderCheck CheckNeeded() const;
  void Apply(const Turn& turn, const Dot& dot, Record& record);
  void ReplicateChanged(const Turn& turn, const WriteBase& base, size_t siblings_before,
                        CausalContext&& reply_context);
  void Replicate(const Turn& turn, const WriteBase& base, RecordBytes record, CausalContext&& reply_context);
  void CheckQuorum(const Turn& turn);
  void StoreHintsAndEnd(const Turn& turn);

  // Steps that few writes take.
  bool MustSpareDisk(const WriteBase& base) const;
  bool MustWaitAtGate(const WriteBase& base);
  bool StartsPreRead(const Turn& turn, const WriteBase& base);
  void CheckPreRead(const Turn& turn);
  void StartSecondRound(const Turn& turn);
  void ReplicateEarlierAttempt(const Turn& turn, WriteBase& base);
  void ResolveRetry(const Turn& turn, WriteBase& base);
  void Restore(const Turn& turn, WriteBase& base);
  void AwaitClock() { env().awaiting_clock.push_back(id()); }
  void Reroute(const Turn& turn);
  void TimeOut(const Turn& turn);

  // REQUIRES for these four: !was_sent().
  void RefuseLateAttempt(const Turn& turn, const Dot& dot);
  void Refuse(const Turn& turn, const absl::Status& status);
  void Restart(const Turn& turn);
  void RestartLater(const Turn& turn);

  bool was_sent() const { return stage_ == Stage::kReplicating || stage_ == Stage::kLingering; }
  bool has_pre_read() const { return found_.merged.record != nullptr; }
  bool coordinates_as_fallback() const { return local_.is_hint(); }
  const ReplicaSet& replicas() const { return replicator_.route().replicas; }
  // Its id is empty if no retry will ask about it.
  peer::Attempt attempt() const {
    const bool is_remembered = request_.is_plain() || request_.kind == WriteKind::kPutWithContext;
    return {is_remembered ? request_.write_id() : WriteId{}, request_.timestamp_limit_ms()};
  }
  int w() const { return replicator_.route().need.need; }

  Stage stage_ = Stage::kPreparing;
  const Instant deadline_;
  Instant restart_at_;  // Set in kAwaitingRestart.
  WriteRequest request_;
  LocalCopy local_;
  size_t replaced_bytes_ = 0;  // Set once the write has come to the ReplaceGate.
  HeldBytes reservation_;
  std::unique_ptr<PreRead> pre_read_;  // Set only in kPreReading.
  PreReadResult found_;
  Replicator replicator_;
  Objections objections_;
  std::optional<SecondRound> second_round_;  // Set if this operation is one.
  WriteResult result_;                       // The reply, if the quorum is reached.
};

}  // namespace gyre
