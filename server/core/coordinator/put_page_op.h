// A page of puts: a restore writes many new keys as one operation (docs/design/put-pages.md).
//
// It covers only the simple case, in which this node is a replica of all keys, and no replica has a row in
// their span. Otherwise the page is refused, and the client puts the keys one by one.
#pragma once

#include <span>
#include <vector>

#include "server/core/coordinator/op_env.h"

namespace gyre {

// It probes the other replicas for rows in the span, then this node's store, and then replicates the page.
// Invariants: a page is refused only before it is sent. Once sent, it leaves hints as a single put does.
class PutPageOp final : public CallOp {
 public:
  static void Begin(const Turn& turn, OpEnv& env, Origin origin, PutPageCall&& call, Instant deadline);

  // What Begin has derived from the call.
  struct Setup {
    ConflictRule rule = ConflictRule::kSiblings;
    std::vector<Row> rows;
    ReplicaSet replicas;
    Quorum probes;
    Quorum acks;
  };
  PutPageOp(OpId id, OpEnv& env, const Origin& origin, PutPageCall&& call, Setup&& setup);

  void OnFetchPageReply(const Turn& turn, NodeId from, OpId asked, peer::FetchPageReply&& reply) override;
  // `empty` says that this node's store has no row in the span (SpanProbes::EndsEmpty).
  void OnLocalProbe(const Turn& turn, bool empty);
  void OnStoreReply(const Turn& turn, NodeId from, uint64_t fence, const peer::StoreReply& reply) override;
  void OnPeerLost(const Turn& turn, NodeId node) override;
  // The page ends with the acknowledgements that it has.
  void OnAlarm(const Turn& turn) override { Finish(turn); }
  void OnLayoutsChanged(const Turn& turn) override { Finish(turn); }
  void Describe(SlowCall& slow) const override;

 private:
  absl::Status CheckWritable(const Turn& turn) const;
  void ProbeOthers(const Turn& turn);
  void CheckProbes(const Turn& turn);
  void Replicate(const Turn& turn, std::span<RowTable::Entry* const> entries);
  void Finish(const Turn& turn);
  void Refuse(const Turn& turn, absl::Status status);

  PutPageCall call_;
  const ConflictRule rule_;
  const ReplicaSet replicas_;
  std::vector<Row> rows_;  // One for each put. They get their records after the probes.
  Quorum probes_;          // A replica says yes if it has no row in the span.
  Quorum acks_;
  Timestamp write_bound_;  // From before the probes (replica/restored.h).
  bool sent_ = false;
  size_t local_rows_stored_ = 0;
};

}  // namespace gyre
