// Moves: how far the members are with the newest layout while it moves data, and when the one before retires.
//
// Each member takes its steps (MoveStep) when its lane is ready for them and what the step rests on is known,
// and tells them to the others. Nothing is collected anywhere: whoever knows enough steps draws the
// conclusion itself. Steps only rise, so that all draw the same in the end, and none has to be taken back:
// but for a node that loses its store, and with it what it fetched. Its steps begin anew, and count for more,
// unless it had reached kSyncAck: that is a promise, and holds without the store.
//
// Why the order is what it is:
// - Nothing is fetched before all operations also go by the new layout (kAck): what is fetched earlier would
//   lack what is written later by the old one alone.
// - Nobody reads by the new layout before all new members have everything (kSync).
// - The old layout retires when so few may still read by it that they find no quorum (kSyncAck).
//
// A member that is given up is not waited for. Nor is one that is away, unless it has rows to fetch or the
// others alone cannot rule out a quorum by the old layout (needed.h).
//
// A value: told everything, owns nothing but what it knows. NOT thread-safe.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "server/core/layout/layouts.h"
#include "server/core/layout/needed.h"
#include "server/core/membership/base/messages.h"

namespace gyre {

// As operators read it: "sync-ack".
std::string_view NameOf(MoveStep step);

class Moves {
 public:
  // `store`: the number of this node's store. It rises with each store that is lost.
  explicit Moves(NodeId self, uint64_t store = 0) : self_(self), store_(store), sets_(nullptr) {}

  // A newer layout; `other` is active beside it (nullptr: none, or it has retired). Steps begin anew.
  // REQUIRES: with other, view->layout.moves().
  void Begin(std::shared_ptr<const View> view, std::shared_ptr<const View> other);
  // A newer layout of the same movement. Steps stay. REQUIRES: its fence is that of view().
  void CarryOn(std::shared_ptr<const View> view);
  // Takes what this node knew in an earlier life. `filling`: the store may lack what this node had fetched.
  // REQUIRES: Begin was called.
  void Remember(const std::vector<control::MemberStep>& steps, bool filling = false);
  // The members that the failure detector suspects; sorted. No step is safe only because this is right.
  void SetAway(std::vector<NodeId> away);
  // Takes what another node told of the newest layout. True: some of it was news.
  bool Learn(std::span<const control::MemberStep> steps);
  // The other layout has retired, as a node knows that knows more steps.
  void Retire();

  // The fields of Layouts that other parts of membership decide. They pass through here only so that one
  // rising stamp covers all that the lane is handed.
  struct MemberFacts {
    bool confirmed;
    std::vector<NodeId> leaving;
    std::vector<NodeId> turned_back;
    std::vector<NodeId> kept;
    Witnesses witnesses;
    std::shared_ptr<const SharedMachines> machines;
  };
  void SetMemberFacts(const MemberFacts& facts);

  // Takes the steps of this node that can be taken, and lets the other layout retire if it can. Steps must be
  // durable before they are told. `bound`: this node may not commit to the newest layout.
  struct News {
    bool step = false;     // this node took one
    bool retired = false;  // `other` is no more
  };
  News Advance(const LaneSteps& lane, bool bound);

  // For the lane. The stamp rises with every change.
  const Layouts& layouts() const { return layouts_; }
  const std::shared_ptr<const View>& view() const { return layouts_.view; }
  const std::shared_ptr<const View>& other() const { return layouts_.other; }
  // other() as it was chosen, with the keyspaces of then. This is what nodes store, and tell each other.
  const std::shared_ptr<const View>& origin() const { return sets_.view(); }
  bool moving() const { return layouts_.other != nullptr; }
  MoveStep StepOf(NodeId node) const;
  MoveStep own() const { return StepOf(self_); }
  // This node reads by the newest layout, or is about to: it will not help to abort it.
  bool committed() const { return handed_over_ || own() >= MoveStep::kSyncAck; }
  // So many voters are known to be committed that the others are no majority for an abort. (With half of four
  // voters on each side that is so; to ask for a majority of the committed would leave both sides waiting.)
  bool AbortIsImpossible() const;
  // Its new replicas are given up (Strands), so the rebalance is to be aborted, and still can be.
  bool must_go_back() const { return strands_ && moving() && !AbortIsImpossible(); }
  // This store has fetched what the newest layout gives it. The own step may be what others remember.
  bool fetched() const { return fetched_; }
  // This node would commit itself now, if it were not bound.
  bool ready_to_commit() const {
    return moving() && own() == MoveStep::kSync && !handed_over_ && AllHadSynced();
  }
  // The lane has done all about the newest layout, also what its retirement let go.
  bool LaneIsDone(const LaneSteps& lane) const;
  // What is to be told and persisted: sorted by node.
  std::vector<control::MemberStep> steps() const;
  // The members whose next step the movement waits for; sorted. Empty unless moving().
  std::vector<NodeId> Awaited() const;
  // One sentence: who is waited for, with which step. REQUIRES: moving().
  std::string Progress() const;

 private:
  struct Taken {
    uint64_t store = 0;
    MoveStep step = MoveStep::kNone;
    auto operator<=>(const Taken&) const = default;
  };
  static bool IsAfter(const Taken& one, const Taken& other);

  bool TakesPart(NodeId node) const;
  bool IsLost(NodeId node) const;
  bool IsSpared(NodeId node, MoveStep step) const;
  bool AllOfView(MoveStep step) const;
  bool AllHadSynced() const;
  bool EnoughOfOther(MoveStep step, ReplicaSets::Need need);
  void OutnumberStore(uint64_t store);
  bool MayRetire();
  MoveStep AwaitedStep() const;
  MoveStep NextStep(const LaneSteps& lane, bool bound);
  void FollowKeyspaces();
  void LookForStranded();
  void Publish();

  NodeId self_;
  uint64_t store_;
  std::map<NodeId, Taken> steps_;      // of the newest layout
  ReplicaSets sets_;                   // of origin()
  ReplicaSets current_sets_{nullptr};  // of other(), once the keyspaces have changed
  std::vector<NodeId> away_;
  mutable std::optional<std::vector<NodeId>> gainers_;  // computed when somebody is away
  Layouts layouts_;
  bool strands_ = false;
  bool fetched_ = false;
  bool handed_over_ = false;        // the lane was told to read by the newest layout
  uint64_t handed_over_stamp_ = 0;  // of the layouts that said so
  uint64_t all_acked_stamp_ = 0;    // the first that said so
  uint64_t retired_stamp_ = 0;
};

}  // namespace gyre
