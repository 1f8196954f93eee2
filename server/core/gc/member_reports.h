// The last CutReport of each linked peer, and what follows from all of them together.
//
// A report counts only while its link lasts, because the peer's next run may have lost its store. Members
// that are declared dead are left out of all minima. That is safe only among nodes that all refuse the dead
// member, so a declaration also discards every report from before it.
#pragma once

#include <cstdint>
#include <map>

#include "server/core/layout/replica_ranges_cache.h"
#include "server/core/message/turn.h"

namespace gyre {

// One of the four stages of stable_cut.h.
using CutStage = Timestamp peer::CutReport::*;

// Methods that take a Turn require a layout, and look at every member. Not thread-safe.
class MemberReports {
 public:
  struct Entry {
    OpId op = 0;  // Of the heartbeat.
    uint64_t fence =
        0;  // The sender's Layout::fence. Under another fence, it has exchanged with other replicas.
    peer::CutReport cuts = {};
    uint64_t wall_ms = 0;
  };
  enum class Arrival : uint8_t { kOvertaken, kAccepted, kAcceptedWithNewFence };

  Arrival OnHeartbeat(NodeId from, const Entry& entry);
  void OnPeerLost(NodeId node) { entries_.erase(node); }
  void OnMembersChanged(const Turn& turn, bool was_non_member);

  // Whether a peer with a layout of this epoch refuses every member that this node knows to be dead.
  bool Admits(uint64_t epoch) const { return epoch >= death_epoch_; }
  const std::map<NodeId, Entry>& entries() const { return entries_; }
  const Entry* Find(NodeId node) const;

  // The minimum over all members, with `own` for this node. It is 0 while one of them has not reported.
  Timestamp Lowest(const Turn& turn, const peer::CutReport& own, CutStage stage) const;
  // The highest cut of a peer with this node's fence. One with a later layout may have gone on without it.
  Timestamp HighestOfThisLayout(const Turn& turn) const;
  // The highest cut that, in each of this node's ranges, some complete replica holds. It is 0 if one range
  // has no complete replica.
  Timestamp CutOfCompleteReplicas(const Turn& turn) const;

  // Whether the reports show what this node may have confirmed with a lost store. One complete member
  // suffices, because every cut needed that member's confirmation, too.
  bool ShowLostPromises(const Turn& turn) const;
  // Whether they show how far the cut had advanced before this rebalance. Any old member knows that, unless
  // it is refilling. REQUIRES: turn.layouts.moving().
  bool ShowCutBeforeRebalance(const Turn& turn) const;

 private:
  std::map<NodeId, Entry> entries_;  // Without this node.
  size_t dead_nodes_ = 0;
  uint64_t death_epoch_ = 0;  // In which this node learned of the last of them.
  mutable ReplicaRangesCache ranges_;
};

}  // namespace gyre
