// Decides what becomes of a row when another node sends its record. This is what keeps a deleted value from
// returning after its tombstone is erased.
//
// Suppose that `milk` arrives at A, which has no row for the key. Either A has missed the write, or `milk`
// was deleted and A has erased the tombstone. The record carries the stable cut under which its sender read
// it, and that tells the two cases apart:
//
//   - The sender's cut has reached the GC watermark. Then the sender has seen every delete whose tombstone
//     may be gone, so `milk` is live, and A accepts it.
//   - The sender's cut is lower, but `milk` is newer than A's cut. Its tombstone would still exist, so A
//     accepts it.
//   - The sender's cut is lower, and `milk` is old. If it were live, A would have it. A refuses the record as
//     *outdated*. That stops late messages, old hints, and the rows of a disk restored from a snapshot.
//
// Here the GC watermark is the highest that any member has reported (Cuts::forgotten). An orphaned range
// accepts every record, because it had no source to copy from (orphans.h).
//
// A value that had expired by `confirmed` is never missed, because this node may have erased it early, also
// in an earlier run (Cuts::expired).
//
// A replica that is complete for the key (replica_state.h) never drops a value because a peer lacks it, for
// the peer may have lost it silently. But an incomplete one may itself hold deleted values. If a peer lacks
// one of its old values, the row is *disputed*, and the value is dropped once all complete replicas have
// answered that they lack it (repair/vetter.h).
//
// The functions are pure.
#pragma once

#include <absl/status/statusor.h>
#include <string_view>

#include "server/core/replica/row_cuts.h"

namespace gyre {

struct Intake {
  enum Verdict : uint8_t {
    kTaken,
    kHealed,    // Taken, with an old value that this complete replica should have had.
    kOutdated,  // Refused as a whole.
    kDisputed,  // Not taken yet. This node's own row may hold a deleted value, and must be verified first.
  };
  Verdict verdict = kTaken;
  RecordBytes row;  // The merged row if the record was taken, and otherwise this node's own.
  bool taken() const { return verdict <= kHealed; }
};

// Judges `theirs`, and merges it into `own` by version vectors. `own` may be nullptr. Fails as MergeBytes
// does.
absl::StatusOr<Intake> JudgeAndMerge(const Turn& turn, const RowCuts& local, std::string_view row_key,
                                     const RecordBytes& own, const CutRecord& theirs, ConflictRule rule);

// Whether `theirs` may hold a value whose tombstone is gone. Its newer siblings are then refused as well. If
// they were stored without the old value, the row's version vector would still cover that value, and the
// other replicas would take it for replaced.
bool IsOutdated(const Turn& turn, const RowCuts& local, std::string_view row_key, const RecordBytes& own,
                const CutRecord& theirs);

// What remains of a disputed row. `complete` is the merge of all complete replicas, under their lowest cut.
absl::StatusOr<RecordBytes> VerifiedRow(const RecordBytes& own, const CutRecord& complete, ConflictRule rule);

}  // namespace gyre
