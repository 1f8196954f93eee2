// The write-back of a get: the part of read repair that its client waits for.
//
// A put of `tea` has reached only A. A get finds it there, and a later one that asks B and C would return the
// older `milk`. So a get that reads a majority replies only once a majority has what it returns. During a
// rebalance that means a majority in both layouts, because the next get may read by either.
#pragma once

#include <memory>
#include <string>
#include <string_view>
#include <utility>

#include "server/core/coordinator/gather.h"

namespace gyre {

// A part of ReadOp. It asks as few replicas as it can, beginning with those whose answers were stale.
class WriteBack {
 public:
  // Returns nullptr if enough replicas have `merged` already. Too few replicas may also be up for a majority,
  // as in a read with fallbacks, and then nothing is promised. `gather` must outlive the result.
  static std::unique_ptr<WriteBack> IfNeeded(const Turn& turn, const KeyspaceSpec& keyspace, Token token,
                                             std::string_view region, const Gather& gather,
                                             const CutRecord& merged);

  WriteBack(const Gather& gather, CutRecord merged, const ReplicaSet& replicas, const Quorum& quorum,
            Quorum::Slots stale)
      : row_key_(gather.row_key()),
        merged_(std::move(merged)),
        replicas_(replicas),
        quorum_(quorum),
        stale_(stale) {}

  // Replies carry the id `op`.
  void Start(const Turn& turn, OpId op);
  // Asks all remaining replicas, because one is slow.
  void Hedge(const Turn& turn, OpId op);
  void OnReply(const Turn& turn, OpId op, NodeId from, bool stored);

  const Quorum& quorum() const { return quorum_; }
  // Whether `node` was sent this record, and so needs no further repair.
  bool WasSent(NodeId node, const RecordBytes& record) const;

 private:
  void SendTo(const Turn& turn, OpId op, int slot);

  const std::string& row_key_;
  const CutRecord merged_;
  const ReplicaSet replicas_;
  Quorum quorum_;
  const Quorum::Slots stale_;
  Quorum::Slots sent_ = 0;
};

}  // namespace gyre
