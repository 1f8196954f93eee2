// A get: the quorum read, and read repair.
//
// The node that receives a get coordinates it, whether or not it is a replica of the key.
//
//   1. It asks R replicas (sloppy_quorum.h). It asks one more for each that fails, and one more if the read
//      takes longer than 95 % of recent reads. The latter is a *hedged* request.
//   2. With R answers, it merges their records. If all of them come from replicas that still expect hints, it
//      first consults the others (fanout.h).
//   3. It replies to the client. If R is a majority, a majority must have stored the merge first
//   (write_back.h).
//   4. It lingers (op_table.h) for outstanding answers. Then it sends the merged record to each primary
//      replica that answered with a different one. This is *read repair*.
//
// Unlike Dynamo, it does not ask all N replicas. Those that it has not asked are not repaired, nor are
// fallbacks. So a read with R = 1 normally repairs nothing.
//
// Source: DeCandia et al., "Dynamo", sections 4.5 and 5.
#pragma once

#include <memory>

#include "server/core/coordinator/gather.h"
#include "server/core/coordinator/held_bytes.h"
#include "server/core/coordinator/op_env.h"
#include "server/core/coordinator/write_back.h"

namespace gyre {

// Invariants: a successful reply merges at least R answers, and includes every write that the call's contexts
// have seen. Read repair needs R answers.
class ReadOp final : public CallOp {
 public:
  static void Begin(const Turn& turn, OpEnv& env, Origin origin, GetCall&& call, Instant deadline);

  // What Begin has derived from the call.
  struct Setup {
    const KeyspaceSpec& keyspace;
    Token token;
    const ReplicaSet& readers;
    int r;
    VersionVector client_has_seen;
    LatencyQuantile& latency;
    Instant deadline;
  };
  ReadOp(OpId id, OpEnv& env, const Origin& origin, const Turn& turn, GetCall&& call, Setup&& setup);

  void OnFetchReply(const Turn& turn, NodeId from, peer::FetchReply&& reply) override;
  void OnStoreReply(const Turn& turn, NodeId from, uint64_t fence, const peer::StoreReply& reply) override;
  void OnAlarm(const Turn& turn) override;
  void OnPeerLost(const Turn& turn, NodeId node) override;
  void OnLayoutsChanged(const Turn& turn) override;
  void StopLingering(const Turn& turn) override;
  void Describe(SlowCall& slow) const override;

 private:
  enum class Stage : uint8_t {
    kReading,          // It waits for R answers.
    kWritingBack,      // It has its result, and waits for a majority to store it.
    kAwaitingRestart,  // A replica has a newer layout. The read starts over at the next alarm.
    kLingering,        // It has replied, and waits for the outstanding answers.
  };

  void CheckQuorum(const Turn& turn);
  bool TryReply(const Turn& turn, const absl::StatusOr<CutRecord>& merged, bool answers_agree);
  bool StartWriteBack(const Turn& turn, const CutRecord& merged);
  void CheckWriteBack(const Turn& turn);
  void Linger(const Turn& turn);
  void RestartLater(const Turn& turn);
  void RepairAndEnd(const Turn& turn, const absl::StatusOr<CutRecord>& merged);
  absl::Status QuorumError(const Turn& turn) const;
  void Restart(const Turn& turn);

  const std::shared_ptr<const View> view_;  // Keeps `keyspace_` alive.
  const KeyspaceSpec& keyspace_;
  const Token token_;
  GetCall call_;
  const VersionVector client_has_seen_;  // The union of the call's contexts.
  const Instant started_;
  const Instant deadline_;
  LatencyQuantile& latency_;
  Gather gather_;
  HeldBytes held_;  // The size of the answers, until the reply.
  std::unique_ptr<WriteBack> write_back_;
  // These two are set in kWritingBack.
  GetResult result_;
  Instant hedge_at_;
  Stage stage_ = Stage::kReading;
  bool send_queue_was_full_ = false;  // A replica has refused for that reason.
};

}  // namespace gyre
