// Chooses the stable cut (gc/stable_cut.h) to use for a given row.
//
// A record is sent with a cut T, which claims: "I have seen every write and delete of this key up to T, so
// what I have below T was not deleted." A node may use its own cut for that only where it is complete
// (replica_state.h). Elsewhere it claims nothing, or borrows the cut of the replicas that it has copied from.
// The same holds for the cuts by which it refuses records and erases tombstones.
#pragma once

#include <algorithm>
#include <string_view>

#include "server/core/message/turn.h"
#include "server/core/replica/replica_state.h"
#include "server/core/replica/watermarks.h"

namespace gyre {

// A read-only view of a replica, valid as long as both references. Not thread-safe.
struct RowCuts {
  const ReplicaState& state;
  const Watermarks& watermarks;

  const Cuts& cuts() const { return watermarks.cuts(); }

  // The cut that is sent with a row, or with the rows of a span. It is 0 where the replica is incomplete.
  Timestamp ForRead(std::string_view row_key) const {
    return state.IsComplete(row_key) ? cuts().cut : Timestamp();
  }
  Timestamp ForRead(std::string_view begin, std::string_view end) const {
    return state.IsComplete(begin, end) ? cuts().cut : Timestamp();
  }
  // A refilling node answers clients in its refilled ranges under the cut of its sources.
  Timestamp ForRefilledRanges() const { return std::max(cuts().full, cuts().gc_watermark); }

  // A value at or below this cut is *old*: if it is live, this node has it, or will get it from a complete
  // replica.
  Timestamp ForIntake(const Turn& turn, std::string_view row_key) const;

  // The cut up to which the row's tombstones are erased. Usually that is the GC watermark.
  //
  // But suppose that B and C both run on older copies of their disks, B with the tombstone and C with `milk`.
  // If B erased the tombstone by the watermark, it would then accept `milk` from C. So while
  // lacks_gc_watermark(), a tombstone stays until one of the row's replicas holds a cut above it. That
  // replica can then show that `milk` was deleted.
  Timestamp ForCollection(const Turn& turn, std::string_view row_key) const {
    return lacks_gc_watermark() ? std::min(cuts().gc_watermark, OfReplicas(turn, row_key))
                                : cuts().gc_watermark;
  }
  // True while this node refills, and after a refill or a join until its cut has reached the GC watermark.
  bool lacks_gc_watermark() const { return state.refilling() || cuts().cut < cuts().gc_watermark; }
  // `record` without the tombstones up to ForCollection, and the values that have expired by then or by
  // Cuts::expired. It may be nullptr.
  RecordBytes WithoutCollectible(const Turn& turn, std::string_view row_key, RecordBytes record) const;

  // The ranges in which no cut applies to arriving records, or nullptr if there are none any more.
  const Orphans* orphans() const {
    const Orphans& orphans = state.orphans();
    return orphans.spans.empty() || cuts().forgotten > orphans.until_cut ? nullptr : &orphans;
  }

  // The highest cut among the row's replicas that are not refilling.
  Timestamp OfReplicas(const Turn& turn, std::string_view row_key) const;
};

}  // namespace gyre
