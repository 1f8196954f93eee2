// The coordinator's own copy of the key that it writes: its row, or its hint if it coordinates as a fallback.
#pragma once

#include <absl/status/statusor.h>
#include <string>

#include "server/core/coordinator/write_request.h"
#include "server/core/layout/replica_set.h"
#include "server/core/replica/replica.h"

namespace gyre {

// The record to which a write is applied. Valid only during the event in which it was loaded.
struct WriteBase {
  RowTable::Entry* row = nullptr;  // The local copy in the row table.
  RecordBytes bytes;               // `record` as it was loaded; nullptr if the key has none.
  Record record;
};

// A part of WriteOp. The version vector of a new write covers all of this node's earlier writes to the key,
// so a value that its base leaves out would count as superseded. The base is therefore the latest state of
// the row, including unsynced changes. A fallback merges in its hints for all current replicas.
class LocalCopy {
 public:
  // `hint_for` is the replica for which this node is a fallback, or zero. The references must outlive it.
  LocalCopy(Replica& replica, const WriteRequest& request, NodeId hint_for);

  bool is_hint() const { return !hint_key_.empty(); }

  // Returns the store's error if it accepts no such write. Deletes may use part of the disk's reserve.
  absl::Status CheckWritable(const Turn& turn) const;

  enum class Load : uint8_t {
    kDone,
    kPending,       // A row is being read from disk, after which the operation `op` is resumed.
    kNotMergeable,  // The row or the pre-read may hold a value whose tombstone is gone. Try again later.
  };
  // Fills `base` with the local copy, merged with the result of a pre-read if there was one. Returns
  // DATA_LOSS if a record is corrupt.
  absl::StatusOr<Load> LoadBase(const Turn& turn, OpId op, const ReplicaSet& replicas,
                                const CutRecord& pre_read, WriteBase& base) const;

  // The checks that only a fallback makes. REQUIRES: is_hint().
  absl::Status CheckHintFits(const Turn& turn, const WriteBase& base, const RecordBytes& record) const;
  absl::Status CheckHintIsRecent(const RecordBytes& record) const;

  // The stable cut up to which this copy has seen all writes. A hint guarantees nothing.
  Timestamp cut() const { return is_hint() ? Timestamp() : replica_.row_cuts().ForRead(request_.row_key); }

  // Starts to write the record to disk. This node then sends itself a StoreReply for `op`.
  void Store(const Turn& turn, OpId op, const WriteBase& base, RecordBytes record) const;

 private:
  const std::string& key() const { return is_hint() ? hint_key_ : request_.row_key; }
  absl::StatusOr<Load> MergePreRead(const Turn& turn, const CutRecord& pre_read, RecordBytes& bytes) const;
  absl::StatusOr<Load> MergeOtherCopies(const Turn& turn, OpId op, const ReplicaSet& replicas,
                                        RecordBytes& bytes) const;

  Replica& replica_;
  const WriteRequest& request_;
  const std::string hint_key_;  // Empty on a primary replica.
};

}  // namespace gyre
