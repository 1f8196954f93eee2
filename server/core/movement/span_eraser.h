// Erases all rows in some spans of keys, one page at a time.
//
// It does not decide whether that is safe. Its owner has the proof: RangeCleanup for rows that have moved
// away, and Rebalance for suspect leftover rows. Each erasure carries the ReplicaState's version, so the
// replica rejects it if the proof has lapsed meanwhile.
//
// An erasure can fail, and a row can be written behind the eraser. So a span is finished only when a pass
// from its beginning finds nothing.
#pragma once

#include <optional>
#include <set>
#include <string>
#include <vector>

#include "server/core/layout/key_span.h"
#include "server/core/message/request_router.h"
#include "server/core/movement/erase_pace.h"

namespace gyre {

// Requests the first `rows` rows after `after` and below `end`, skipping unreadable ones. Returns the id.
OpId ReadRowsToErase(const Turn& turn, const Replica& replica, OpSequence& ids, const std::string& after,
                     const std::string& end, uint32_t rows);

// Invariant: at most one page is being read or erased. Not thread-safe.
class SpanEraser {
 public:
  // The references must outlive the eraser. `pace` is shared with the owner.
  SpanEraser(RowCause cause, Replica& replica, OpSequence& ids, ErasePace& pace)
      : cause_(cause), replica_(replica), ids_(ids), pace_(pace) {}

  // Replaces the spans. Erasures that were already requested are still awaited.
  void Start(std::vector<KeySpan> spans);
  void Stop() { Start({}); }
  // Stops, and ignores the answers to those erasures, too.
  void Reset();

  bool done() const { return spans_.empty(); }
  bool awaits_disk() const { return page_op_ != 0 || !erasures_.empty(); }

  // REQUIRES: !done() && !awaits_disk().
  void ReadNextPage(const Turn& turn);
  // These ignore ids that the eraser does not await.
  void OnPageRead(const Turn& turn, OpId op, const peer::FetchPageReply& page);
  void OnErased(const Turn& turn, const RowErased& answer);

 private:
  static constexpr uint32_t kPageRows = 256;
  static constexpr Duration kPagesApart = Millis(5);

  const RowCause cause_;
  Replica& replica_;
  OpSequence& ids_;
  ErasePace& pace_;
  std::vector<KeySpan> spans_;  // The last one is being erased.
  std::string erased_to_;       // A row key in that span, or empty at the beginning of a pass.
  OpId page_op_ = 0;
  std::set<OpId> erasures_;
  bool failed_ = false;  // An erasure of this page has failed.
};

}  // namespace gyre
