// When a row may be erased, and the request by which a part of a node has it done (Replica::Erase).
//
// RowCause lists every cause for a single row. Beside those, a node erases all rows of a keyspace once a
// chosen layout has dropped it (server/keyspace_chores.h). docs/design/deletes.md has the proofs.
#pragma once

#include <cstdint>
#include <string>

#include "server/core/base/request_id.h"
#include "storage/format/record_codec.h"

namespace gyre {

enum class RowCause : uint8_t {
  // These drop a value only if a later write supersedes it, or if it has expired.
  kWritten,   // by a put or delete that this node coordinates
  kMerged,    // with a record that a node sent
  kStreamed,  // the same, from a page of a refill, a rebalance or a restore
  // These erase. The header that is named says how the condition is checked.
  kCollected,   // a tombstone or an expired value, below a cut that every member holds (row_cuts.h)
  kDelivered,   // a hint that was delivered, or is obsolete (handoff.h)
  kHandedOver,  // a row that has moved, and that each replica has confirmed or refused (range_cleanup.h)
  kCleared,     // a row from an earlier layout, before this node fetches its range (rebalance.h)
  kVetted,      // old values of an incomplete replica, which all complete ones lack (vetter.h)
};
inline bool Erases(RowCause cause) { return cause >= RowCause::kCollected; }

// It is an input, too, because it may have to wait for its row.
struct EraseRow {
  RowCause cause = RowCause::kCollected;  // one that erases; it also says which part gets the answer
  OpId op = 0;                            // the asker's
  std::string row_key;
  uint64_t state_version = 0;  // ReplicaState::version when it was asked for. After a further change it fails
  CutRecord full = {};  // for kVetted: the merge of what all full replicas hold, under their lowest cut
};

struct RowErased {
  enum Outcome : uint8_t {
    kDone,  // durably
    kNothingToErase,
    kFailed,  // the row may still be there: ask again later
  };
  RowCause cause = RowCause::kCollected;
  OpId op = 0;
  Outcome outcome = kDone;
};

}  // namespace gyre
