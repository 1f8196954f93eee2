// The layouts that a node works by at one moment: the newest, and while it moves data the one before.
#pragma once

#include <algorithm>
#include <cstdint>
#include <memory>
#include <vector>

#include "server/core/layout/layout.h"

namespace gyre {

// How far a member is with the newest layout, in this order. Told by gossip (moves.h); never goes
// back.
enum class MoveStep : uint8_t {
  kNone = 0,  // it may not know the layout
  kAck,       // all its operations go by the layout, too
  kSync,      // all that the layout gives it, it got
  kSyncAck,   // it reads by the layout, and refuses reads by the one before
  kDone,      // the layout before has retired, and what this one gives to others is dropped
};

// What a node's messages say of the layouts it works by, so that two that work by others notice.
struct LayoutMark {
  uint64_t epoch = 0;        // of its newest layout
  uint64_t fence = 0;        // of the newest that moves data (Layout::fence)
  bool reads_other = false;  // it reads by the layout before that one
  bool operator==(const LayoutMark&) const = default;
};

// Whom a node that has lost its votes in linearizable keyspaces must ask (movement/voter_recovery.h). All
// members are always enough.
enum class Witnesses : uint8_t {
  kAllMembers,
  kReplicas,    // those of a range give it a vote there, for one layout
  kNeighbours,  // that, and all its neighbours together give it a vote for good
};

// Where a node stands in its life as a member. Every node derives this from its layouts; it is never stored.
// A *plan* is a requested change of the members. The *voters*, which the layout names, agree on its
// layout by Paxos, and that starts a rebalance. The arrows out of kJoining and kLeaving are its end, which
// the nodes reach by themselves once the rows are copied, or its abort, which the voters decide.
//
//   kNonMember ──▶ kJoining ──▶ kNormal ◀──▶ kLeaving ──▶ kLeft
//       ▲              │
//       └─ kJoinAborted ◀┘
//
// The founders of a cluster begin in kNormal, and a change that moves no data skips kJoining or kLeaving.
// Being *declared dead* (Layouts::GaveUp) is independent of the state, because a dead member keeps its
// tokens.
enum class MemberState : uint8_t {
  kNonMember,    // It has no tokens. A plan may add it.
  kJoining,      // It has tokens only in the new layout of a rebalance, and fetches its rows.
  kNormal,       // It has tokens in the newest layout, and is not joining.
  kLeaving,      // It has tokens only in the old layout of a rebalance, and still serves its rows.
  kJoinAborted,  // It hands back the rows that it received while it was joining.
  kLeft,         // It was removed, and never joins again. It may still have rows to hand over.
};

struct SharedMachines;

struct Layouts {
  std::shared_ptr<const View> view;  // the newest; nullptr before the cluster has formed
  // Set while data moves: writes must reach a quorum there, too. It has the keyspaces of `view`
  // (OldPlacementOf).
  std::shared_ptr<const View> other;
  bool reads_other = false;   // reads go by `other`, which is complete; REQUIRES: other
  std::vector<NodeId> acked;  // sorted; members (of both) known to have acked `view`
  bool all_acked = false;     // enough of them, so that what moves may be fetched
  // Sorted. These nodes are kLeft, not kLeaving, but may still hold the only copy of a write
  // (former_members.h).
  std::vector<NodeId> leaving;
  // After a start: somebody who knows has said that this node still belongs to the cluster, or nobody could
  // be asked. Until then it answers no clients (local_member.h), nor while another process of it is
  // believed instead (twin.h).
  bool confirmed = true;
  uint64_t stamp = 0;  // counts what membership handed to the lane in this life
  // Sorted; the newcomers of an aborted rebalance that run, and still hand over rows or hints.
  std::vector<NodeId> turned_back = {};
  Witnesses witnesses = Witnesses::kAllMembers;
  // nullptr if each member has a machine of its own, or all share one (shared_machines.h).
  std::shared_ptr<const SharedMachines> machines = {};
  // Sorted; the nodes that stay by a take-over which this node has promised. Empty if none is under way.
  std::vector<NodeId> kept = {};

  const std::shared_ptr<const View>& reads() const { return reads_other ? other : view; }
  bool moving() const { return other != nullptr; }
  // The stable cut does not rise: not all who may hold something old can be asked for it (stable_cut.h).
  bool cut_rests() const { return moving() || !leaving.empty() || !turned_back.empty(); }
  LayoutMark mark() const {
    return view == nullptr ? LayoutMark{} : LayoutMark{view->layout.epoch, view->layout.fence, reads_other};
  }
  bool HasAcked(NodeId node) const { return std::ranges::binary_search(acked, node); }
  // Whether this keyspace was dropped, so that rows of it are of no use to anybody any more. One whose id is
  // above all that were given belongs to a layout that this node has not heard of.
  bool HasDropped(uint32_t keyspace) const {
    const auto has = [&](const View* layout) {
      return layout != nullptr && layout->Keyspace(keyspace) != nullptr;
    };
    return view != nullptr && keyspace != 0 && keyspace <= view->layout.keyspace_ids_used &&
           !has(view.get()) && !has(other.get());
  }
  // It never returns (Layout::given_up).
  bool GaveUp(NodeId node) const { return view != nullptr && view->layout.GaveUp(node); }
  // A take-over is about to give it up, so a row that it confirms is not safe.
  bool Abandons(NodeId node) const { return !kept.empty() && !std::ranges::binary_search(kept, node); }
  // Before the cluster has formed, every node is kNonMember.
  MemberState StateOf(NodeId node) const {
    if (view == nullptr) return MemberState::kNonMember;
    const bool in_other = moving() && other->ring.IndexOf(node) >= 0;
    if (view->ring.IndexOf(node) >= 0)
      return moving() && !in_other && !view->layout.abort ? MemberState::kJoining : MemberState::kNormal;
    if (std::ranges::binary_search(view->layout.removed, node))
      return in_other ? MemberState::kLeaving : MemberState::kLeft;
    return in_other || std::ranges::binary_search(turned_back, node) ? MemberState::kJoinAborted
                                                                     : MemberState::kNonMember;
  }
  // Every write asks this, so it is quick while no data moves.
  bool Joins(NodeId node) const { return moving() && StateOf(node) == MemberState::kJoining; }
  // Whether a plan has taken the node out, even if the rebalance is still under way.
  bool WasRemoved(NodeId node) const {
    const MemberState state = StateOf(node);
    return state == MemberState::kLeaving || state == MemberState::kLeft;
  }
  // Whether the node has never completed a join, and is not joining now.
  bool IsOutsider(NodeId node) const {
    const MemberState state = StateOf(node);
    return state == MemberState::kNonMember || state == MemberState::kJoinAborted;
  }
  // Whether the node is in no active layout, and never will be again.
  bool IsFormerMember(NodeId node) const {
    return StateOf(node) == MemberState::kLeft || (GaveUp(node) && !HasMember(node));
  }
  // It may exchange rows with the members: it is one, or hands over what it got as one.
  bool MayLink(NodeId node) const { return !GaveUp(node) && StateOf(node) != MemberState::kNonMember; }
  // It answers all reads as the only member, while former members still have rows to offer it.
  bool OthersHandOverAllTo(NodeId node) const {
    return cut_rests() && !reads_other && view->layout.members.size() == 1 && view->ring.IndexOf(node) >= 0;
  }
  // By either layout. Empty if it is a member of neither, or the cluster has no regions. Valid as long as the
  // views. REQUIRES: view.
  std::string_view RegionOf(NodeId node) const {
    const auto in = [&](const View* layout) {
      return layout == nullptr || layout->layout.regions.empty() ? std::string_view()
                                                                 : layout->ring.RegionOf(node);
    };
    const std::string_view region = in(view.get());
    return region.empty() ? in(other.get()) : region;
  }
  // A member of either.
  bool HasMember(NodeId node) const {
    return view->ring.IndexOf(node) >= 0 || (other != nullptr && other->ring.IndexOf(node) >= 0);
  }
};

// What the lane has done about them: the lane's word on which membership takes its steps.
struct LaneSteps {
  uint64_t stamp = 0;      // of the layouts it works by
  uint64_t epoch = 0;      // of their `view`; what follows is about that
  bool ready = false;      // all its operations go by them, and what it held in what it will be given is gone
  bool synced = false;     // it got all that it is given
  bool done = false;       // and dropped what it is given no more
  uint64_t too_old = 0;    // records that it offered and nobody took: from before the others' stable cut
  bool filling = false;    // its store was lost, and it has not compared it with all replicas yet
  bool unchecked = false;  // it has yet to hear whether its store is an older copy
  bool older_copy = false;  // a member has shown that its store was set back (RollbackCheck)
  bool holds_data = false;  // it is a member, or has yet to hand over the rows and hints that it got as one
  bool hands_over = false;  // it may have rows that have moved, and is not stuck with them
  bool forgot = false;      // it has lost its votes in linearizable keyspaces
};

}  // namespace gyre
