// Rows that no layout gives this node leave its disk.
//
// Two occasions. When a layout retired, what this node holds beyond its share is first offered to all
// replicas of it (a repair on demand, in which only what they lack travels), and erased when each of them
// has confirmed that: so nothing is dropped that only this node has. And before a layout gives this node a
// range, what it still has there is erased without that if it is suspect (LeftoverRows): it may be older than
// what the stable cut let go, and would come back.
//
// A value driven by its node. One page is under way at a time: that is the budget.
#pragma once

#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "server/core/layout/key_span.h"
#include "server/core/layout/replica_ranges_cache.h"
#include "server/core/message/message.h"
#include "server/core/message/turn.h"
#include "server/core/repair/exchange/exchange.h"
#include "server/core/replica/replica.h"

namespace gyre {

class Dropper {
 public:
  Dropper(Replica& replica, Exchange& exchange, OpId first_op)
      : replica_(replica), exchange_(exchange), next_op_(OfKind(OpKind::kMovement, first_op)) {}

  // What this node holds may be more than its share. While data moves nothing is dropped.
  void LayoutsChanged(const Turn& turn);
  // Erases what lies in these spans. Until the next LayoutsChanged.
  void Clear(const Turn& turn, std::vector<KeySpan> spans);
  bool cleared() const { return clear_.empty(); }
  // Nothing is left that is not this node's.
  bool done() const { return done_; }
  // One range fails again and again, as it does when its rows cannot be read here or on a replica.
  bool stuck() const { return failures_ >= kFailuresMax; }
  bool has_leftover() const { return leftover_.has_value(); }
  // It may come back without its disk, so what it has confirmed counts no more.
  void PeerLost(NodeId node);

  void Tick(const Turn& turn);
  std::optional<Micros> next_deadline() const;
  void PageRead(const Turn& turn, OpId op, const peer::FetchPageReply& page);
  void Erased(const Turn& turn, const RowErased& answer);
  void ErrandEnded(const Turn& turn, OpId id, bool ok);
  // Movement and this name what they ask for out of one sequence.
  OpId NewOp() { return next_op_++; }
  // Whether that errand is one of this.
  bool Owns(OpId op) const { return errands_.contains(op); }

 private:
  static constexpr uint32_t kPageRows = 256;
  static constexpr uint64_t kFailuresMax = 20;
  static constexpr Micros kPagesApart = Millis(5);
  static constexpr Micros kDiskPause = Millis(50);
  static constexpr Micros kRetryAfter = Seconds(1);
  // From the retirement of a layout on: by then every coordinator knows of it.
  static constexpr Micros kGrace = Seconds(3);

  void ReadPage(const Turn& turn, const std::string& begin, const std::string& end, uint32_t rows);
  void Walk(const Turn& turn, const peer::FetchPageReply& page);
  void Offer(const Turn& turn);
  void EraseNext(const Turn& turn, const KeySpan& span);
  void Erase(const Turn& turn, const peer::FetchPageReply& page);
  void SpanErased(const Turn& turn);
  void Retry(const Turn& turn) {
    ++failures_;
    Later(turn, kRetryAfter);
  }
  void Later(const Turn& turn, Micros pause) { next_at_ = turn.now.steady + pause; }

  Replica& replica_;
  Exchange& exchange_;
  OpId next_op_;
  ReplicaRangesCache ranges_;
  bool done_ = true;
  uint64_t commits_before_ = 0;      // Replica::commits_begun when it stopped taking rows that have moved
  std::vector<KeySpan> clear_;       // to be erased, the last one now
  std::vector<uint32_t> keyspaces_;  // still to be walked, the last one now
  std::string walked_to_;            // row key, in that
  // The range that was found to be too much, and what has become of it.
  struct Leftover {
    uint32_t keyspace = 0;
    TokenRange range;
    KeySpan span;
    std::set<NodeId> to_ask;  // who has not confirmed yet that it lacks nothing of it
    bool erasing = false;
    std::set<NodeId> confirmed = {};
  };
  std::optional<Leftover> leftover_;
  std::string erased_to_;  // row key, in the span that is being erased; empty: from its beginning
  OpId page_op_ = 0;       // of the page that is being read; 0: none
  std::set<OpId> rows_;    // that are being erased
  bool failed_ = false;    // one of them could not be
  std::map<OpId, NodeId> errands_;
  uint64_t failures_ = 0;  // since the last range was done
  Micros next_at_;
};

}  // namespace gyre
