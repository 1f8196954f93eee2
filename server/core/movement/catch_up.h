// How a node gets its vote in linearizable keyspaces: after it lost its store, and for ranges that a layout
// gives it. It needs the rows and the promises of enough voters to meet every majority of before.
//
//   Asking      the others say who votes. For a node that forgot they begin their rounds anew, so that no
//               answer of its lost store counts from then on; a new layout has that effect by itself
//   Comparing   it takes the rows of the voters, by errands of anti-entropy
//   Checking    they say again that they vote, and their reach, of which the highest becomes its floor
//
// A node that forgot needs an answer from everybody who may count on its lost store: from all members, or
// from its neighbours (Witnesses). While one of them is away or in another region, it goes through the same
// stages for the ranges whose replicas all answer. That vote ends when the ring or the keyspaces change,
// because the lost store may have voted by the next layout.
//
// Where too few voters are left, decided values may be gone. It then waits for an operator to accept that.
// A voter that cannot read some rows of a range may have lost a decided value, too, and does not count there.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <vector>

#include "server/core/consensus/register_acceptor.h"
#include "server/core/consensus/register_proposer.h"
#include "server/core/movement/dropper.h"
#include "server/core/movement/movement.h"
#include "server/core/repair/exchange/exchange.h"

namespace gyre {

class CatchUp {
 public:
  // They outlive this.
  struct Parts {
    const Replica& replica;
    RegisterAcceptor& acceptor;
    RegisterProposer& proposer;
    Exchange& exchange;
    Dropper& dropper;  // names operations
    const Movement& movement;
  };
  CatchUp(const Parts& parts, bool damage_accepted) : parts_(parts), damage_accepted_(damage_accepted) {}

  // After Movement was told.
  void LayoutsChanged(const Turn& turn);
  void Tick(const Turn& turn);
  std::optional<Micros> next_deadline() const;
  // `epoch`: of the sender's newest layout.
  void Receive(const Turn& turn, NodeId from, uint64_t epoch, const peer::Reach& said);
  void HeardOfEpoch(NodeId from, uint64_t epoch) { peers_[from].epoch = epoch; }
  void PeerUp(const Turn& turn, NodeId node);
  void PeerLost(NodeId node);
  bool Owns(OpId errand) const { return errands_.contains(errand); }
  void ErrandEnded(const Turn& turn, const Exchange::Outcome& end);
  // While closed: go on with what the replicas have that are left.
  void AcceptLoss(const Turn& turn);

  // The layout before may retire, as far as registers go. Who forgot is not waited for: it has no vote by
  // either.
  bool synced() const;
  bool abstains() const { return registers_ && !parts_.acceptor.votes(); }
  bool closed() const { return closed_; }

 private:
  static constexpr Micros kEvery = Seconds(1);
  static constexpr Micros kStrangersEvery = Seconds(10);  // members of a large cluster that are no neighbours
  static constexpr Micros kRetryAfter = Millis(200);

  enum class Stage : uint8_t { kDone, kWaiting, kAsking, kComparing, kChecking };
  struct Duty {
    uint32_t keyspace = 0;
    TokenRange range;
    std::vector<NodeId> others;  // who had it
    size_t need = 0;             // voters among them
    std::vector<NodeId> compared;
    bool loss_accepted = false;
    std::set<NodeId> unreadable = {};  // voters that cannot read all of it
    bool votes = false;                // in this range, ahead of the others
    OpId errand = 0;                   // its comparison that is under way
  };
  struct Peer {
    std::optional<uint64_t> epoch;
    OpId asks = 0;                      // its last question
    std::optional<peer::Reach> answer;  // to this node's
    bool waits = false;                 // it has asked since the last regular message
  };

  void Plan(const Turn& turn);
  void Advance(const Turn& turn);
  void Ask(const Turn& turn, Stage stage);
  void Tell(const Turn& turn, NodeId node);
  void TellSome(const Turn& turn);
  static Witnesses WitnessesOf(const Turn& turn);
  bool IsWitness(const Turn& turn, NodeId node) const;
  bool AllAnswered(const Turn& turn);
  bool GoesByRange(const Turn& turn) const;
  bool CanGoAhead(const Turn& turn, const Duty& duty);
  void AdvanceByRange(const Turn& turn);
  void RaiseFloor();
  bool IsSource(const Duty& duty, NodeId node);
  bool IsMet(const Duty& duty);
  bool IsHopeless(const Turn& turn, const Duty& duty);
  bool CompareNext(const Turn& turn);
  void Distrust(NodeId node);
  void NoticeNothingForgotten(const Turn& turn);

  const Parts parts_;
  // An operator has accepted the loss already, for the ranges that have no other replica. That ends when this
  // node has its vote back, so it covers no later loss.
  bool damage_accepted_;
  ReplicaRangesCache ranges_;
  std::shared_ptr<const View> planned_by_;
  bool registers_ = false;  // the layout has a linearizable keyspace, so all members know peer::Reach
  uint64_t epoch_ = 0;      // by which the duties were planned
  bool moving_ = false;
  Stage stage_ = Stage::kDone;
  std::vector<Duty> duties_;
  OpId question_ = 0;
  std::map<NodeId, Peer> peers_;
  std::map<OpId, RepairTask> errands_;  // One at a time, unless there are several regions.
  uint64_t floor_ = 0;
  bool closed_ = false;
  bool by_range_ = false;  // the comparisons under way are only for ranges that can go ahead
  std::set<NodeId> neighbours_;
  uint64_t reach_told_ = 0;
  uint64_t strangers_told_ = 0;
  Micros strangers_at_;
  Micros tell_at_;
  Micros advance_at_;
};

}  // namespace gyre
