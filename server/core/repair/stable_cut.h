// The stable cut: a counter at or below which no member can any more bring back what was superseded.
//
// The danger is an old value that somebody can still send: a hint, a repair of a coordinator that was paused,
// a late message. Counters are clocks, so one number cuts history. Each member tells all others four numbers,
// and each number is at most the minimum of the one before it over all members:
//
// - ready: my clock is above it, and my writes up to it have reached a replica (readiness.h).
// - confirmed: I have durably promised to make nothing at or below it, and to take nothing, but as a replica
// from
//   a replica; the operations that I had begun when I decided that have ended, and no hint is left with me
//   that holds data.
// - exchanged: after all had confirmed it, I compared with every replica above me, and both took what they
//   lacked.
// - cut: I hold it, durably; merges go by it (storage/causal/stable_cut.h).
//
// While a layout moves data the cut rests: nobody confirms, and after it all exchange anew. The members are
// those of both layouts. It rests, too, while somebody who has left may hold what nobody else has
// (leavers.h), for below a cut that would pass for old. What all members hold decides what is
// collected. So one member that is away holds everything back, visibly, and nobody has to lead. Records carry
// the cut under which they were read, so that one which was long on its way is recognised
// (Replica::StoreRow). tests/cases/cut_traces_test.cc has traces that break weaker rules. A node that
// fills holds no cut, and when it is full takes that of the replicas it filled from.
//
// A member that is given up is left out of the minima, but only among members that all refuse it.
//
// A node may be started from an older copy of its disk, which holds values that were deleted and collected
// since. Its own memory went back with the disk, so the others must tell it: each keeps durably the cut that
// all have held, and a full member that hears of one above its own cut is such a copy. A copy that is too new
// for that may still lack rows. So no life takes a higher cut before an exchange that began in that life.
//
// A value driven by its node.
#pragma once

#include <map>
#include <optional>
#include <string>
#include <vector>

#include "server/core/coordinator/coordinator.h"
#include "server/core/layout/replica_ranges_cache.h"
#include "server/core/message/message.h"
#include "server/core/message/turn.h"
#include "server/core/repair/exchange/exchange.h"
#include "server/core/repair/handoff.h"
#include "server/core/repair/readiness.h"
#include "server/core/replica/replica.h"

namespace gyre {

class StableCut {
 public:
  // What of a node is looked at before it promises, and told of the cut. They outlive this.
  struct Parts {
    Replica& replica;
    const Coordinator& coordinator;
    Exchange& exchange;
    const Handoff& handoff;
    const StepFilter& step_filter;
  };

  // `marks`: what the last life left on disk. `drift_ms`: how far apart clocks may be.
  StableCut(const CutMarks& marks, uint64_t drift_ms, const Parts& parts);

  void Advance(const Turn& turn, bool heartbeat_due, bool heartbeat_due_soon);
  const peer::CutReport& report() const { return self_; }
  void NoteBlockers(const Turn& turn, uint64_t broadcast_ms) {
    broadcast_ms_ = broadcast_ms;
    blockers_ = FindBlockers(turn);
  }
  bool IsNew(NodeId from, OpId op) { return op > members_[from].op; }
  // `fence`: of the sender's layouts. What it exchanged by others does not count: the replicas were others.
  // Returns whether that has changed.
  bool Receive(NodeId from, uint64_t fence, OpId op, const peer::Heartbeat& heartbeat);
  // After Receive. Looks at all members' reports if `only` is null.
  void Learn(const Turn& turn, const peer::CutReport* only);
  // What a peer says shows that this node's store is an older copy, unless the node joins(). To be asked
  // before Receive.
  bool ShowsOlderCopy(const peer::CutReport& state) const;
  bool joins() const { return parts_.replica.state().role() != MemberRole::kMember; }
  bool stranger() const { return parts_.replica.state().role() == MemberRole::kNonMember; }
  // A node that joins has heard a member, and has on disk up to where it is excused.
  bool excuse_is_durable() const {
    return !joins() || (parts_.replica.cuts().known && marks_.excused == sent_.excused);
  }
  // Whether a peer with a layout of that epoch refuses all nodes that are given up. Else it is not heard.
  bool Hears(uint64_t epoch) const { return epoch >= gave_up_at_; }
  // What it said is no news any more: its next life may say less.
  void PeerLost(NodeId node) { members_.erase(node); }
  // A batch with `marks` ended.
  void Committed(const CutMarks& marks, bool ok);
  // The members are others. A new one mints nothing before it knows what they have promised.
  void LayoutsChanged(const Turn& turn);
  // While this node may hold rows that it has to give to their new replicas, it confirms nothing: under a cut
  // that has passed them, some would take them and others would not.
  void SetHandsOver(bool hands_over) { hands_over_ = hands_over; }
  // True once when a node that is new, or lost its store, has learnt above what it must mint.
  bool LearnMintFloor(const Turn& turn);
  // This node has just become full: it holds the cut of the replicas it filled from. (A new member that has
  // fetched all takes theirs by itself.)
  void Filled(const Turn& turn);

  // Members that hold the cut back, and what each of them has still to do. Those of the first step that is
  // behind: the later ones wait for it.
  struct Blocker {
    // The numbers and meanings are those of CutBlocker.Kind in proto/admin.proto.
    enum class Kind : uint8_t { kRoutine = 1, kClockBehind, kCutInFuture, kJoinAborted };
    NodeId node;
    std::string why;
    Kind kind = Kind::kRoutine;
    bool operator==(const Blocker&) const = default;
  };
  const std::vector<Blocker>& blockers() const { return blockers_; }

 private:
  struct Member {
    OpId op = 0;         // of the message that said so: one that was overtaken is no news
    uint64_t fence = 0;  // of the layouts by which it exchanged
    peer::CutReport state;
    uint64_t wall_ms = 0;
  };
  // The lowest that any member says of `number`; 0 while one has said nothing.
  uint64_t Least(const Turn& turn, uint64_t peer::CutReport::*number) const;
  // For a node that lost its store. It has forgotten what it promised, and its clock may have gone back
  // since: it learns from a member that has not lost its own, or hears that none is left. No cut that rests
  // on its old promise is above what such a member has confirmed.
  bool KnowsWhatWasPromised(const Turn& turn) const;
  std::vector<Blocker> FindBlockers(const Turn& turn) const;
  std::optional<Blocker> WhyNotReady(const Turn& turn, NodeId node, const peer::CutReport& state) const;
  bool IsExcused() const;
  void Confirm(const Turn& turn);
  void Persist(const Turn& turn);
  void HearCuts(const Turn& turn);
  void HearCutsOf(const Turn& turn, const peer::CutReport& state);
  void NoteCuts(const Turn& turn);
  uint64_t CutOfFull(const Turn& turn);
  uint64_t CutOfSources(const Turn& turn);
  uint64_t HighestOfThisLayout(const Turn& turn) const;
  void CheckStrays(const Turn& turn);

  const Parts parts_;
  const uint64_t drift_ms_;
  Readiness readiness_;
  ReplicaRangesCache ranges_;
  CutMarks marks_;  // durable
  CutMarks sent_;   // to disk: at least that
  bool on_its_way_ = false;
  uint64_t candidate_ = 0;  // to be confirmed, once what was begun before `begun_before_` has ended
  OpId begun_before_ = 0;
  uint64_t first_candidate_ = 0;  // of this life; 0: none yet
  size_t given_up_ = 0;           // nodes
  uint64_t gave_up_at_ = 0;       // the epoch at which this node learnt of the last of them
  bool hands_over_ = false;
  peer::CutReport self_;
  uint64_t broadcast_ms_ = 0;
  std::vector<Blocker> blockers_;
  std::map<NodeId, Member> members_;  // that were heard of, without this node
};

}  // namespace gyre
