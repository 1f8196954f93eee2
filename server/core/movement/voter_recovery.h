// Gives a node its vote in linearizable keyspaces: after it has lost its store, and in ranges that move to
// it.
//
// Paxos assumes that a voter remembers its promises and the values that it has accepted. A node without that
// memory could complete a majority that overlooks a decided value. So it abstains, although it still
// coordinates calls, until it has the rows and the promises of enough other voters (vote_quorum.h):
//
//   1. Waiting    The refill or the rebalance first copies the bulk of the rows, which is faster.
//   2. Asking     It sends the others a numbered *question*, and they answer whether they vote.
//   3. Comparing  It runs anti-entropy with enough of the voters in each range.
//   4. Checking   It asks again, because a source may have lost its own store meanwhile. The highest reach in
//                 the answers (reach_sender.h) becomes its blanket promise, and it votes.
//
// Suppose that B has promised a ballot to the proposer A, and then loses its store. A must not count that
// promise any more, so it restarts its Paxos rounds when B's question arrives, and revokes B's token for
// short rounds. B therefore needs an answer from every possible proposer, its *witnesses*: all members, or in
// a large cluster its neighbours.
//
// While a witness is down or in another region, B goes through the stages *by range*. It votes in each range
// whose replicas have all answered, until the ring or the keyspaces change. Then it starts over, because its
// lost store may already have voted under that next layout.
//
// Where too few voters are left, decided values may be gone. The node is then *closed*, until an operator
// accepts the loss.
#pragma once

#include <map>
#include <optional>
#include <set>
#include <vector>

#include "server/core/consensus/register_acceptor.h"
#include "server/core/consensus/register_proposer.h"
#include "server/core/message/request_router.h"
#include "server/core/movement/reach_sender.h"
#include "server/core/movement/rebalance.h"
#include "server/core/movement/vote_quorum.h"

namespace gyre {

// Invariants: the node has an open question exactly in stages 2 to 4. A range's `compared` voters are all
// still sources. Not thread-safe.
class VoterRecovery final : public BackgroundJob {
 public:
  // They must outlive this.
  struct Parts {
    const Replica& replica;
    RegisterAcceptor& acceptor;
    RegisterProposer& proposer;
    Exchange& exchange;
    const Rebalance& rebalance;
  };
  // `damage_accepted` means that an operator has already accepted the loss of the ranges that have no other
  // replica. It ends when this node has its vote back, so it covers no later loss.
  VoterRecovery(const Parts& parts, RequestRouter& router, bool damage_accepted)
      : parts_(parts),
        ids_(router.Register(*this, OpKind::kMovement)),
        sender_(parts.acceptor),
        damage_accepted_(damage_accepted) {}

  void Tick(const Turn& turn) override;
  std::optional<Instant> next_deadline() const override;
  // REQUIRES: the Rebalance has been told first, because the duties follow from its tasks.
  void OnLayoutsChanged(const Turn& turn) override;
  void OnPeerUp(const Turn& turn, NodeId node) override;
  void OnPeerLost(const Turn& turn, NodeId node) override;
  void OnRepairEnded(const Turn& turn, const RepairOutcome& outcome) override;
  // Records a member's reach. Returns true if this store is an older copy, which then stops voting.
  bool ShowsOlderCopy(const Turn& turn, NodeId from, const peer::Reach& reach);
  // Handles the rest of that message. `epoch` is that of the sender's newest layout.
  void OnReach(const Turn& turn, NodeId from, uint64_t epoch, const peer::Reach& reach);
  void OnHeartbeat(NodeId from, uint64_t epoch) { peer_epochs_[from] = epoch; }
  // If the node is closed, it goes on with what the remaining replicas have.
  void OnLossAccepted(const Turn& turn);

  // Whether the old layout may retire, as far as votes go. A node that has lost its store is not awaited,
  // because it has no vote in either layout.
  bool synced() const;
  bool abstains() const { return has_registers_ && !parts_.acceptor.right().CanVoteEverywhere(); }
  bool closed() const { return closed_; }

 private:
  static constexpr Duration kRetryAfter = Millis(200);

  //   kWaiting ──▶ kAsking ──▶ kComparing ◀──▶ kChecking ──▶ kDone       A new layout starts over.
  enum class Stage : uint8_t { kWaiting, kAsking, kComparing, kChecking, kDone };

  void Plan(const Turn& turn);
  void PlanIncomingRanges(const Turn& turn);
  void PlanLostRanges(const Turn& turn);

  void Advance(const Turn& turn);
  void Ask(const Turn& turn, Stage stage);
  bool AllAnswered(const Turn& turn) const;
  bool CompareNext(const Turn& turn);
  void Distrust(NodeId node);
  void RaiseBlanketPromise();
  void FinishIfNothingWasLost(const Turn& turn);

  bool GoesByRange(const Turn& turn) const;
  void AdvanceByRange(const Turn& turn);
  bool CanGoAhead(const Turn& turn, const RangeDuty& duty) const;
  static Witnesses WitnessesOf(const Turn& turn);
  bool IsWitness(const Turn& turn, NodeId node) const;

  const Parts parts_;
  OpSequence ids_;
  ReachSender sender_;
  bool damage_accepted_;
  std::map<NodeId, uint64_t> peer_epochs_;

  // The plan, and the layout from which it was made.
  std::vector<RangeDuty> duties_;
  std::shared_ptr<const View> planned_by_;
  uint64_t epoch_ = 0;
  // An answer counts from this epoch on: the later layouts have only renewed the voters. A witness with a
  // full disk cannot store the renewal that this node's own loss has caused.
  uint64_t answers_since_ = 0;
  bool moving_ = false;
  bool has_registers_ = false;
  std::set<NodeId> neighbours_;
  ReplicaRangesCache ranges_;

  Stage stage_ = Stage::kDone;
  bool by_range_ = false;
  bool closed_ = false;
  Instant advance_at_;
  OpId question_ = 0;
  VoterAnswers answers_;
  std::map<OpId, RepairTask> comparisons_;  // One at a time, unless there are several regions.
  Timestamp blanket_promise_;
};

}  // namespace gyre
