// What the stable cut means for records: which versions it covers, and what may leave the disk for good.
//
// A stable cut is a counter. Whoever holds one knows of every value and delete at or below it (how that comes
// about: server/core/gc/stable_cut.h), so that a value at or below it which the holder lacks was
// superseded, even where nothing is left that says so. Pure functions.
#pragma once

#include <cstdint>

#include "storage/causal/record.h"

namespace gyre {

// Takes from `low`, a record read under a lower cut, what `high`, one read under `cut`, proves superseded:
// every version at or below the cut that `high` does not hold. To be done before the two are merged.
void DropBelowCut(Record& low, const Record& high, Timestamp cut);

// Drops what nobody can need any more once all members hold `cut`: versions that expired at or below it
// (their dot and their time), and superseded writes. Nothing is left of a record without versions whose
// whole vector is at or below the cut: a collected tombstone. Versions that expired at or below `expired` go,
// too, but leave their part of the vector. True when `record` changed.
bool Collect(Record& record, Timestamp cut, Timestamp expired = {});

// The lowest cut at which Collect would change the record.
constexpr Timestamp kNeverCollectible = kTimestampInfinite;
Timestamp CollectibleFrom(const Record& record);

// What a node has to remember of stable cuts.
struct CutMarks {
  Timestamp confirmed;  // it has promised to take and make nothing at or below this, but from replicas
  Timestamp cut;        // the stable cut that it holds
  Timestamp all;        // it knows that all members have held this
  // While it filled or fetched, others held cuts up to this without it. So only an `all` above both this and
  // `cut` shows that its store is an older copy.
  Timestamp excused;
  // No row on this disk, in whatever range, holds a value that was superseded at or below this.
  Timestamp vouched;
  bool operator==(const CutMarks&) const = default;
};

// The cut at which a version with this dot and expiry may be dropped.
inline Timestamp ExpiryCut(Timestamp counter, uint64_t expires_ms) {
  if (expires_ms == 0 || expires_ms > kTimestampMax.millis()) return kNeverCollectible;
  const Timestamp expiry = Timestamp::FromMillis(expires_ms);
  return counter > expiry ? counter : expiry;
}

}  // namespace gyre
