// Keeps this node's watermarks on disk (CutMarks).
//
// A timestamp may be reported as confirmed only once that is durable, but the disk works in batches, which
// may be joined or may fail. So there are two copies: `requested` is what was last handed to the disk, and
// `durable` is what the disk has written. Each save writes all of `requested`, and so repairs an earlier
// failure.
//
// Besides the confirmed timestamp, the cut and the GC watermark, the disk holds two marks that matter after a
// restart:
//
//   - The *excused* cut. A GC watermark above a member's own cut normally shows that its disk is an older
//     copy. But that is harmless if the node has joined, refilled or copied ranges since. So while it does
//     one of these, it saves the highest timestamp that it hears of. Only a watermark above that counts.
//   - The *vouched* cut. No row on this disk holds a value that was deleted up to it. It rises with the
//     stable cut while leftover rows are trusted (replica_state.h). If a start finds it below the cut or the
//     GC watermark, they are suspect.
#pragma once

#include <algorithm>

#include "server/core/gc/member_reports.h"
#include "server/core/replica/replica_state.h"
#include "server/core/replica/watermarks.h"

namespace gyre {

// Invariant: only SaveAfterRefill lowers a mark. Not thread-safe.
class DurableWatermarks {
 public:
  // `stored` is what the last run left on disk. The references must outlive this.
  DurableWatermarks(const CutMarks& stored, Watermarks& watermarks, const ReplicaState& state,
                    const MemberReports& reports);

  const CutMarks& durable() const { return durable_; }
  const CutMarks& requested() const { return requested_; }
  bool is_saving() const { return saving_; }
  // Whether all members have held a cut that this store neither held nor was excused from.
  bool HasMissed(Timestamp gc_watermark) const {
    return gc_watermark > std::max(requested_.cut, requested_.excused);
  }

  void SaveConfirmed(const Turn& turn, Timestamp timestamp);
  // REQUIRES: the store is complete, and `cut` is above requested().cut.
  void SaveCut(const Turn& turn, Timestamp cut);
  // Replaces the cut of the lost store by that of the refill's sources, with immediate effect.
  void SaveAfterRefill(const Turn& turn, Timestamp cut);
  // Saves the GC watermark, the excused cut and the vouched cut, if any of them has risen. The GC watermark
  // is durable no later than the first erasure that relies on it.
  void SaveLearned(const Turn& turn);
  void SaveVouched(const Turn& turn);
  void RetryFailedSave(const Turn& turn);

  // A batch with `marks` has ended.
  void OnCommitted(const CutMarks& marks, bool ok);

 private:
  bool CanVouchForMore() const;
  void Save(const Turn& turn);

  Watermarks& watermarks_;
  const ReplicaState& state_;
  const MemberReports& reports_;
  CutMarks durable_;
  CutMarks requested_;
  bool saving_ = false;
};

}  // namespace gyre
