// Hinted handoff: what this node holds for others is delivered when they are up.
//
// A hint is a row of its own (storage/format/row_key.h), named by the node that it is for and the row. It
// holds a record, on a fallback; or the empty record, on a replica: its own row is what is owed. So hints are
// bounded by keys, and a read, a merge or a restart treats them as rows. Each is sent merged with this node's
// row, and erased when the target confirmed just that: if either changed meanwhile it stays for the next
// pass. Where a layout took the row from the target, a hint with a record is for one of the replicas that the
// row has now, and an empty one for nobody. Source: DeCandia et al., "Dynamo", section 4.6.
//
// A value driven by its node. Hints go as fast as clients allow (base/headroom.h). A hint does not tell how
// large its row is, so only a few rows are read at a time, and only while little waits for a confirmation.
#pragma once

#include <deque>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "server/core/base/headroom.h"
#include "server/core/message/message.h"
#include "server/core/message/turn.h"
#include "server/core/replica/replica.h"

namespace gyre {

class Handoff {
 public:
  Handoff(Replica& replica, Headroom& headroom, OpId first_op)
      : replica_(replica), headroom_(headroom), next_op_(OfKind(OpKind::kHandoff, first_op)) {}

  void Tick(const Turn& turn);
  // Until a node has heard the members' stable cut, its hints may be those of an older copy, and must wait.
  void SetDoubted(bool doubted) { doubted_ = doubted; }
  std::optional<Micros> next_deadline() const;
  void PageRead(const Turn& turn, OpId op, const peer::FetchPageReply& page);
  void Resume(const Turn& turn, OpId op);  // a row that a delivery needs is in hand
  void StoreReply(const Turn& turn, NodeId from, OpId op, absl::StatusCode code);
  void RowUnreadable(OpId op) { End(op); }
  void Await(const Turn& turn, const AwaitHints& asked);
  void AnswerWaiting(const Turn& turn);  // the part of Tick that answers callers whose wait is over
  void PeerUp(const Turn& turn, NodeId node);
  void PeerLost(NodeId node);

  // What was on disk at the start is known by now.
  bool counted() const { return counted_; }
  // Records that were from before their receiver's stable cut, and not taken.
  uint64_t too_old() const { return too_old_; }
  // And all of it could be read.
  bool knows_all() const { return counted_ && !damaged_; }

 private:
  // Of one target: hints whose rows are being read; all that are not confirmed yet.
  static constexpr size_t kUnsentMax = 128;
  static constexpr size_t kUnderWayMax = 2048;
  // A delivery costs the target a read. One that takes this much longer than the quickest has waited for the
  // target's disk, as its clients then do, and fewer are kept under way.
  static constexpr Micros kQuick = Millis(100);
  static constexpr Micros kErasedAfter = Millis(20);  // then a new pass finds few of the hints just delivered
  static constexpr Micros kPassesApart = Millis(500);
  static constexpr Micros kDamagedPassesApart = Seconds(10);  // where nothing but damage was found
  static constexpr Micros kPatience = Seconds(5);             // Then it checks whether a delivery is lost.

  // A target's pass over what is held for it.
  struct Pass {
    std::string after;                    // hint key up to which it was read; empty: from the start
    std::deque<std::string> queued = {};  // row keys of hints that were read, and are not under way yet
    size_t window = kUnsentMax;           // so many may be under way
    Micros quickest = kPatience;
    size_t under_way = 0;
    size_t unsent = 0;  // of those
    size_t bytes = 0;   // of the others
    size_t bytes_max = Links::kWindowFirst;
    size_t last_bytes = 0;  // The size of the last row, as a guess for the next ones.
    bool found = false;     // a hint, in this pass
    bool up = false;        // the target
    Micros next;            // when it goes on, after a refusal
    Micros next_pass = {};  // when it may begin from the start again
  };
  struct Delivery {
    NodeId target;
    // Who has yet to confirm: the target, or replicas that take the hint in its place.
    std::vector<NodeId> to;
    std::string row_key;
    RecordBytes own;   // as sent
    RecordBytes hint;  // as sent
    bool sent = false;
    size_t bytes = 0;
    bool confirmed = false;
    Micros since;  // When it began, and later when it was sent.
  };

  // Someone waits until so much was delivered to each of these.
  struct Waiting {
    Ticket ticket;
    Micros deadline;
    bool counted = false;  // what is waited for is known
    std::map<NodeId, uint64_t> delivered;
  };
  static constexpr size_t kWaitingMax = 64;

  bool IsOver(const Turn& turn, const Waiting& waiting) const;
  uint64_t Delivered(NodeId node) const;
  void ReadPage(const Turn& turn, NodeId target, const std::string& after);
  void CountPage(const Turn& turn, const peer::FetchPageReply& page);
  void Send(const Turn& turn, OpId op, Delivery& delivery, const RowTable::Entry& own,
            const RowTable::Entry& hint);
  absl::StatusOr<CutRecord> WithOwnRow(const Turn& turn, const KeyspaceSpec& keyspace,
                                       const std::string& row_key, const RecordBytes& own,
                                       const RecordBytes& data) const;
  std::vector<NodeId> HeirsOf(const Turn& turn, const KeyspaceSpec& keyspace, const Delivery& delivery) const;
  void Erase(const Turn& turn, const Delivery& delivery, RowTable::Entry& hint);
  static bool MustWait(const Turn& turn, NodeId target, Pass& pass);
  void End(OpId op);
  void EndLost(const Turn& turn);
  void BeginPass(NodeId node, Pass pass);
  std::optional<Micros> PageDue(NodeId node, const Pass& pass) const;
  std::optional<Micros> DeliveriesDue(const Pass& pass) const;
  void BeginDeliveries(const Turn& turn, NodeId node, Pass& pass);

  Replica& replica_;
  Headroom& headroom_;
  OpId next_op_;
  Micros paced_until_;  // what was sent has used the headroom until then
  Micros check_at_;     // EndLost does not run again before.
  bool doubted_ = false;
  bool counted_ = false;
  bool damaged_ = false;    // some could not be counted
  std::string counted_to_;  // hint key
  Micros count_at_;
  OpId page_op_ = 0;                // of the page that is being read; 0: none
  NodeId page_of_;                  // zero: of the count
  uint64_t hint_changes_then_ = 0;  // Replica::hint_changes, when that page was asked for
  std::map<NodeId, Pass> passes_;
  std::map<OpId, Delivery> sent_;
  std::vector<Waiting> waiting_;
  uint64_t too_old_ = 0;
};

}  // namespace gyre
