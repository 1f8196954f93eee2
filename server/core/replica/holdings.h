// What is true of a node's store as a whole: which ranges are complete, which stable cuts it goes by, and
// whether its disk takes writes. It holds no row and no per-key state.
#pragma once

#include <absl/status/status.h>
#include <algorithm>
#include <cassert>
#include <map>
#include <optional>
#include <string_view>

#include "server/core/layout/key_span.h"
#include "server/core/message/message.h"
#include "server/core/message/turn.h"
#include "server/core/replica/cuts.h"
#include "server/core/replica/orphans.h"

namespace gyre {

// Whether the rows outside a node's complete ranges may hold values whose tombstones are gone. Those are the
// rows that have moved away, and the rows of ranges that it gains.
enum class Strays : uint8_t {
  kSound,      // no: the stable cut has never gone on without this store
  kUnchecked,  // the node joins again, and has yet to hear how far the cut has got
  kSuspect,
};

// A value of its node's Replica. Not thread-safe.
class Holdings {
 public:
  // `filling`: the store was lost, and with it what this node had confirmed and promised.
  explicit Holdings(bool filling) : filling_(filling) {}

  void LayoutsChanged() {
    ++changes_;
    full_ranges_ = {};
  }
  // Erasures that still wait for their rows must not happen.
  void ProofLost() { ++changes_; }
  uint64_t changes() const { return changes_; }

  // A filling replica takes writes and gives data to comparisons, but answers no read: it may have forgotten
  // what it confirmed.
  bool filling() const { return filling_; }
  void Filled() {
    assert(filling_);
    filling_ = awaits_handover_ = false;
    full_ranges_ = {};
    ++changes_;
  }
  // The last stage of a refill, for a cluster's only member. A, B and C shrink to A, which then loses its
  // disk. A has no replica to compare with, but B and C are about to offer it their rows. Until they have, A
  // answers no reads. It takes those rows as a full replica does, or B and C would wait for it in turn.
  bool awaits_handover() const { return awaits_handover_; }
  void AwaitHandover() {
    assert(filling_);
    if (!std::exchange(awaits_handover_, true)) ++changes_;
  }
  // A range gained in a rebalance serves no reads until its rows have arrived (movement.h). Before `ready` it
  // takes no writes either, because rows from an earlier layout must be erased first.
  void SetGaining(KeySpans spans, bool ready) {
    if (gaining() || !spans.empty()) ++changes_;
    gaining_ = std::move(spans);
    gaining_ready_ = ready;
  }
  bool gaining() const { return !gaining_.empty(); }
  bool clears(std::string_view row_key) const { return !gaining_ready_ && gaining_.Contain(row_key); }
  bool filling(std::string_view row_key) const {
    return filling_ || (gaining() && gaining_.Contain(row_key));
  }
  bool filling(std::string_view begin, std::string_view end) const {
    return filling_ || (gaining() && gaining_.Meet(begin, end));
  }
  // A member that is away keeps this node filling. Meanwhile it answers clients in the ranges that it has
  // compared with enough replicas (refill_progress.h), under the cut of those. For all else these ranges
  // still count as filling.
  void SetFullRanges(KeySpans spans) { full_ranges_ = std::move(spans); }
  const KeySpans& full_ranges() const { return full_ranges_; }

  void SetOrphans(Orphans orphans) { orphans_ = std::move(orphans); }
  const Orphans& orphans() const { return orphans_; }
  // A store that refills is always suspect.
  Strays strays() const { return strays_; }
  void SetStrays(Strays strays) { strays_ = filling_ ? Strays::kSuspect : strays; }
  // The row may hold a value whose tombstone is gone.
  bool doubts(std::string_view row_key) const {
    return strays_ != Strays::kSound && filling(row_key) && !awaits_handover_;
  }
  // From here on rows that no layout gives this node are refused: they are being dropped.
  void SetDropping(bool dropping) { dropping_ = dropping; }
  bool dropping() const { return dropping_; }

 private:
  bool filling_;
  bool awaits_handover_ = false;
  KeySpans full_ranges_;
  Orphans orphans_;
  KeySpans gaining_;
  bool gaining_ready_ = true;
  bool dropping_ = false;
  uint64_t changes_ = 0;  // counts the changes of the layouts, and of where it fills
  Strays strays_ = Strays::kSuspect;
};

}  // namespace gyre
