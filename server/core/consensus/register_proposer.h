// Rounds of CASPaxos (Rystsov, "CASPaxos: Replicated State Machines without logs", 2018), one at a time for
// each key. What comes meanwhile goes together in the next.
//
//   Reading ──▶ Preparing ──▶ Accepting        Reading is for gets, and for writes that this node's row
//                  ▲  │          │            would refuse. It is mostly enough for them.
//                  │  ▼          │
//                 Pausing ◀──────┘
#pragma once

#include <absl/container/flat_hash_map.h>
#include <array>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "server/core/base/agreed_clock.h"
#include "server/core/consensus/decided_writes.h"
#include "server/core/consensus/register_acceptor.h"
#include "server/core/consensus/register_draft.h"
#include "server/core/layout/replica_set.h"

namespace gyre {

// Since the start; rising.
struct ConsensusCounters {
  uint64_t reads = 0;    // rounds that wrote nothing
  uint64_t decided = 0;  // rounds that were accepted
  uint64_t failed = 0;   // outbid, late, or without a majority
};

class RegisterProposer {
 public:
  // The end of one command.
  struct Ended {
    OpId id = 0;
    absl::Status status;    // not OK: no round was decided
    bool proposed = false;  // and yet it may take effect
    WriteOutcome outcome;
    std::shared_ptr<const Register> state;  // after the round; nullptr for a retry that needed none
    int acks = 0;
    std::optional<uint64_t> expires_ms = {};  // of the version that it made, if that is still known
    uint64_t needed_ms = 0;  // If not 0, it has missed its timestamp limit, and would have needed this one.
  };

  // `next_op` names the rounds, too. All outlive this.
  RegisterProposer(Replica& replica, const RegisterAcceptor& acceptor, const AgreedClock& clock,
                   OpId& next_op)
      : replica_(replica), acceptor_(acceptor), clock_(clock), next_op_(next_op) {}

  // It ends once, by TakeEnded, unless it is withdrawn.
  void Submit(const Turn& turn, OpId id, const std::string& row_key, RegisterCommand command);
  // Returns whether it may still take effect.
  bool Withdraw(OpId id, const std::string& row_key);
  bool has_ended() const { return !ended_.empty(); }
  std::vector<Ended> TakeEnded() { return std::exchange(ended_, {}); }

  bool Owns(OpId op) const { return rounds_.contains(op); }
  // `fence`: of the sender's layouts. A StoreReply counts as Vote::Of its code.
  void Answered(const Turn& turn, NodeId from, uint64_t fence, OpId op, peer::Vote vote);
  void PeerLost(const Turn& turn, NodeId node);
  // No answer of before counts: the replicas are others, or one has forgotten what it said.
  void StartOver(const Turn& turn);
  void Tick(const Turn& turn);
  std::optional<Micros> next_deadline() const { return wake_; }

  // Milliseconds since 1970, by which values expire.
  uint64_t NowMs(const Turn& turn) const;
  const ConsensusCounters& counters() const { return counters_; }

 private:
  static constexpr Micros kPatience = Millis(400);   // for a stage; more after each failure
  static constexpr Micros kStragglers = Millis(20);  // who has not answered when others have, to no avail
  static constexpr Micros kPauseFirst = Millis(2);
  static constexpr int kDoublingsMax = 6;
  static constexpr int kRefusalsMax = 3;  // rounds in a row that no higher ballot would have won

  enum class Stage : uint8_t { kReading, kPreparing, kAccepting, kPausing };
  struct Waiting {
    OpId id = 0;
    RegisterCommand command;
    peer::Room room = peer::Room::kPuts;
    bool in_round = false;
    WriteOutcome outcome;
  };
  // What the replicas said in one stage.
  struct Tally {
    Quorum quorum;
    RecordBytes own;  // this node's row, which nobody need send
    RecordBytes highest;
    uint64_t cut = 0;
    std::array<uint64_t, Quorum::kSlotsMax> rows = {};  // their ballots
    std::array<peer::VoteResult, Quorum::kSlotsMax> results = {};
  };
  struct Round {
    std::string row_key;
    std::vector<Waiting> waiting;
    OpId op = 0;  // of the stage
    Stage stage = Stage::kPausing;
    Micros until;
    ReplicaSet replicas;
    uint64_t ballot = 0;
    uint64_t bar = 0;  // that the next ballot has to exceed
    int failures = 0;
    peer::Room room = peer::Room::kPuts;  // that the prepare has asked for
    Quorum::Slots spared = 0;             // Replicas behind a late link that this stage does without.
    Tally tally;
    std::shared_ptr<const Register> proposed;
  };

  void Begin(const Turn& turn, Round& round, bool may_read);
  bool NeedsOnlyRead(const Turn& turn, const Round& round) const;
  void Enter(const Turn& turn, Round& round, Stage stage, Micros patience);
  void Ask(const Turn& turn, Round& round, Stage stage, const peer::Propose& question);
  static Micros SpareOrAwaitFar(const Turn& turn, Round& round, size_t bytes);
  void Count(const Turn& turn, Round& round, NodeId from, peer::Vote vote);
  void CountRead(const Turn& turn, Round& round, int slot, const peer::Vote& vote);
  void ConcludeRead(const Turn& turn, Round& round, const std::shared_ptr<const Register>& state);
  static bool FoundNothingToWrite(const Round& round);
  void DropLateWrites(Round& round, uint64_t timestamp_ms);
  bool GoesOnWithoutTime(const Turn& turn, Round& round, bool value_expires);
  void Propose(const Turn& turn, Round& round);
  void Conclude(const Turn& turn, Round& round, const std::shared_ptr<const Register>& state,
                bool may_read_next = true);
  void Lost(const Turn& turn, Round& round);
  void RefuseForRoom(const Turn& turn, Round& round, const absl::Status& why);
  void GiveUp(Round& round, const absl::Status& why);
  void Remove(Round& round);
  void WakeBy(Round& round, Micros when);
  template <typename Visit>
  void ForEachRound(Visit visit);

  Replica& replica_;
  const RegisterAcceptor& acceptor_;
  const AgreedClock& clock_;
  OpId& next_op_;
  std::map<OpId, Round> rounds_;
  absl::flat_hash_map<std::string_view, Round*> by_key_;
  std::optional<Micros> wake_;  // no round is due before
  std::vector<Ended> ended_;
  DecidedWrites decided_;
  ConsensusCounters counters_;
};

}  // namespace gyre
