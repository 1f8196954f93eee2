// The proposer of Paxos: it turns gets and writes of linearizable keys into decided rows.
//
// Each key is a register of CASPaxos (Rystsov, "CASPaxos: Replicated State Machines without logs", 2018). A
// row is *decided* once a majority of the key's replicas has accepted it under one ballot. Any two majorities
// share a replica, so the promises for a higher ballot always show that row, or a successor of it. That holds
// whichever nodes propose, and whatever their clocks say.
//
// This node runs one round at a time for each key. Calls that arrive meanwhile share the next round.
//
//   kLoading    Reads this node's row from the disk, if the writes have conditions that might fail.
//   kReading    Asks the replicas for their rows. A row is decided if a majority shows it, and has promised
//               no higher ballot. That row answers the gets, and the writes whose conditions it fails. If
//               there is no such row, the round goes on to kPreparing.
//   kPreparing  Collects promises for a new ballot, and applies the calls to the newest row that they show
//               (register_draft.h). In a short round, only this node promises.
//   kOffering   Only in a short round: each peer checks the new row, and promises and stores at once.
//               short_round.h explains why that is safe. The first confirmation leads to kAccepting.
//   kAccepting  Sends the new row to the replicas that do not have it. A majority decides it.
//   kPausing    Waits a random time after a lost round. The next round is an ordinary one.
//
// Where short rounds are allowed, a read asks only this node and one peer. It asks the third replica if those
// two disagree, or if one of them is late.
#pragma once

#include <absl/container/flat_hash_map.h>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "server/core/base/agreed_clock.h"
#include "server/core/base/latency.h"
#include "server/core/consensus/decided_writes.h"
#include "server/core/consensus/register_acceptor.h"
#include "server/core/consensus/register_round.h"
#include "server/core/consensus/rival_proposals.h"

namespace gyre {

// Counted since the node started.
struct ConsensusCounters {
  uint64_t reads = 0;    // Rounds that wrote nothing.
  uint64_t decided = 0;  // Rounds that a majority accepted.
  uint64_t failed = 0;   // Rounds that were outbid, late, or without a majority.
};

// Not thread-safe.
class RegisterProposer {
 public:
  // How one command has ended.
  struct Ended {
    OpId id = 0;
    absl::Status status;    // If it is not OK, no round with the command was decided.
    bool proposed = false;  // Then the command may still take effect if this is set.
    WriteOutcome outcome;
    std::shared_ptr<const Register> state;  // After the round. It is nullptr for a retry that needed none.
    int acks = 0;
    std::optional<uint64_t> expires_ms = {};  // Of the version that it made, if that is still known.
    uint64_t needed_ms = 0;  // If not 0, it has missed its timestamp limit, and would have needed this one.
    // If set, the command has met another proposer, and is returned unfinished (RegisterCommand::yields).
    std::shared_ptr<RegisterCommand> yielded = {};
  };

  // The stages of rounds take their ids from `next_op`. All arguments must outlive this.
  RegisterProposer(Replica& replica, const RegisterAcceptor& acceptor, const AgreedClock& clock,
                   OpId& next_op)
      : replica_(replica), acceptor_(acceptor), clock_(clock), next_op_(next_op) {}

  // Whether this node should coordinate the command although it is not the key's first replica.
  bool MayTakeOn(const Turn& turn, const ReplicaSet& replicas, const std::string& row_key,
                 const RegisterCommand& command) const;
  // The command ends exactly once, through TakeEnded, unless it is withdrawn.
  void Submit(const Turn& turn, OpId id, const std::string& row_key, RegisterCommand command);
  // Returns whether the command may still take effect.
  bool Withdraw(OpId id, const std::string& row_key);
  bool has_ended() const { return !ended_.empty(); }
  std::vector<Ended> TakeEnded() { return std::exchange(ended_, {}); }

  bool Owns(OpId op) const { return rounds_.contains(op); }
  // `fence` identifies the sender's placement of keys. A StoreReply counts as Vote::Of its code.
  void Answered(const Turn& turn, NodeId from, uint64_t fence, OpId op, peer::Vote vote);
  // Another node has sent a prepare or a row for the key. Returns true if the acceptor should refuse that,
  // because this node's short round is running.
  bool OnRivalProposal(const Turn& turn, const std::string& row_key);
  void PeerLost(const Turn& turn, NodeId node);
  // Discards all answers so far, because the replicas have changed, or one has forgotten what it said.
  void StartOver(const Turn& turn);
  void Tick(const Turn& turn);
  std::optional<Instant> next_deadline() const { return wake_; }

  // The time by which values expire, in milliseconds since 1970.
  uint64_t NowMs(const Turn& turn) const;
  const ConsensusCounters& counters() const { return counters_; }

 private:
  using Round = RegisterRound;
  using Stage = Round::Stage;
  using Tally = Round::Tally;
  using Waiting = Round::Waiting;

  static constexpr Duration kPatience = Millis(400);   // For one stage. It grows with each failure.
  static constexpr Duration kStragglers = Millis(20);  // For the rest, after answers that were not enough.
  static constexpr Duration kOwnDisk = Millis(10);     // Before the peers are asked in its place.
  static constexpr Duration kPauseFirst = Millis(2);
  static constexpr int kDoublingsMax = 6;
  static constexpr int kRefusalsMax = 3;  // Consecutive rounds that no higher ballot would have won.

  // register_proposer.cc: how rounds begin and end.
  // Without `may_shortcut`, the round neither reads first nor is short, because this node's row may be stale.
  void Begin(const Turn& turn, Round& round, bool may_shortcut);
  bool MayBeShort(const Turn& turn, const ReplicaSet& replicas, std::string_view row_key) const;
  void Enter(const Turn& turn, Round& round, Stage stage, Duration patience);
  void Ask(const Turn& turn, Round& round, Stage stage, Quorum::Slots unasked = 0);
  void AskTheRest(const Turn& turn, Round& round);
  void HurryIfRefused(const Turn& turn, Round& round);
  void Send(const Turn& turn, const Round& round, Quorum::Slots slots) const;
  peer::Propose::Request RequestFor(const Round& round, NodeId node) const;
  bool AwaitsGrownLag(const Turn& turn, Round& round);
  static Duration SpareOrAwaitFar(const Turn& turn, Round& round, size_t bytes);
  static Duration PatienceOf(const Round& round);
  void SendMissedRow(const Turn& turn, NodeId to, const std::string& row_key);
  void Count(const Turn& turn, Round& round, NodeId from, peer::Vote vote);
  void Conclude(const Turn& turn, Round& round, const std::shared_ptr<const Register>& state,
                bool may_shortcut_next = true);
  void Lost(const Turn& turn, Round& round);
  bool GoesOnAfterYielding(Round& round);
  void RefuseForRoom(const Turn& turn, Round& round, const absl::Status& why);
  void GiveUp(Round& round, const absl::Status& why);
  void Remove(Round& round);
  void WakeBy(Round& round, Instant when);
  template <typename Visit>
  void ForEachRound(Visit visit);

  // register_proposer_reads.cc: kLoading and kReading.
  bool BeginsWithRead(const Turn& turn, Round& round, bool row_is_loaded);
  static Quorum::Slots SpareReader(const Turn& turn, const ReplicaSet& replicas);
  void NoteReadTime(const Turn& turn, const Round& round);
  void CountRead(const Turn& turn, Round& round, int slot, const peer::Vote& vote);
  void ConcludeRead(const Turn& turn, Round& round, const std::shared_ptr<const Register>& state);

  // register_proposer_writes.cc: kPreparing, kOffering and kAccepting.
  void Prepare(const Turn& turn, Round& round);
  void CountPromise(const Turn& turn, Round& round, int slot, peer::Vote vote);
  void Propose(const Turn& turn, Round& round);
  static bool FoundNothingToWrite(const Round& round);
  void DropLateWrites(Round& round, uint64_t timestamp_ms);
  bool GoesOnWithoutTime(const Turn& turn, Round& round, bool value_expires);
  void CountOffer(const Turn& turn, Round& round, int slot, peer::VoteResult result);
  void CountAccept(const Turn& turn, Round& round, int slot, peer::VoteResult result);

  Replica& replica_;
  const RegisterAcceptor& acceptor_;
  const AgreedClock& clock_;
  OpId& next_op_;
  std::map<OpId, Round> rounds_;  // By Round::op.
  absl::flat_hash_map<std::string_view, Round*> by_key_;
  std::optional<Instant> wake_;  // No round is due before this time.
  std::vector<Ended> ended_;
  DecidedWrites decided_;
  RivalProposals rivals_;
  LatencyQuantile read_latency_;  // Of reads from two replicas.
  ConsensusCounters counters_;
};

}  // namespace gyre
