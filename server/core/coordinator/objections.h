// How the replicas verify that a write is ordered after all acknowledged writes, without an extra round trip.
//
// B has stamped `milk` by a fast clock, and A has missed that write. A then stamps the later `tea`, which
// gets the lower dot and would lose. But any majority that acknowledges `tea` includes a replica with `milk`.
// That replica *objects*: it stores the record as usual, and returns its own row with the acknowledgement. A
// then stamps `tea` again, above that row, and replicates it before it replies.
//
// - A plain write meets an objection if the row has any higher dot, because it must replace that.
// - A put with a context meets one only if the row has a higher floor (storage/causal/record.h).
//
// The first round is thus a majority read, so nobody objects in the second one, nor after a pre-read. Clocks
// affect only how often a second round is needed. With a smaller quorum, timestamps alone decide.
//
// Source: Attiya, Bar-Noy and Dolev, "Sharing Memory Robustly in Message-Passing Systems", 1995. The first
// round here also serves as their query phase.
#pragma once

#include <memory>

#include "server/core/message/message.h"

namespace gyre {

// A part of WriteOp, which collects the rows that come with the acknowledgements of one round.
class Objections {
 public:
  // Nobody may object.
  Objections() = default;
  Objections(peer::OrderCheck check, const Dot& write) : check_(check), write_(write) {}

  // For a delete, which tells its client whether the key had a value. `base` is the coordinator's copy.
  void KeepVersionsOf(const Record& base);
  // `row` is a StoreReply::unseen. Returns false if it is corrupt.
  bool OnRow(const std::string& row, ConflictRule rule);

  peer::OrderCheck check() const { return check_; }
  bool any() const { return !above_.is_zero(); }
  // The counter that the second round must exceed. REQUIRES: any().
  Timestamp above() const { return above_; }
  // Whether the key had no value at `now_ms`, by all rows so far. False without KeepVersionsOf.
  bool FoundNoValue(uint64_t now_ms) const { return found_ && VisibleVersions(*found_, now_ms).empty(); }

 private:
  peer::OrderCheck check_ = peer::OrderCheck::kNone;
  Dot write_;
  Timestamp above_;
  std::unique_ptr<Record> found_;  // without values
};

}  // namespace gyre
