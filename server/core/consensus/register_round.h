// The state of the Paxos round that this node runs for one key. Only RegisterProposer uses it.
#pragma once

#include <array>
#include <bit>
#include <cstdint>
#include <memory>
#include <string>
#include <vector>

#include "server/core/consensus/register_draft.h"
#include "server/core/layout/replica_set.h"
#include "server/core/message/message.h"

namespace gyre {

// During a rebalance, a round needs a majority of the old replicas and one of the new.
inline Quorum MajoritiesOf(const ReplicaSet& voters) {
  const auto majority = [](Quorum::Slots slots) {
    return Quorum::Group{slots, static_cast<uint8_t>(slots == 0 ? 0 : Majority(std::popcount(slots)))};
  };
  return {voters.size(), majority(voters.first()), majority(voters.second())};
}

struct RegisterRound {
  // register_proposer.h shows how the stages follow each other.
  enum class Stage : uint8_t { kLoading, kReading, kPreparing, kOffering, kAccepting, kPausing };

  struct Waiting {
    OpId id = 0;
    RegisterCommand command;
    peer::Room room = peer::Room::kPuts;
    bool in_round = false;        // Otherwise it waits for the next round.
    bool first_proposal = false;  // No earlier round has sent a row with this write.
    WriteOutcome outcome;
  };
  // What the replicas have said in the current stage.
  struct Tally {
    Quorum quorum;
    RecordBytes own;      // This node's row. A replica with the same row does not send it.
    RecordBytes highest;  // The row with the highest ballot among the promises.
    Timestamp cut;        // The highest Vote::cut.
    std::array<Timestamp, Quorum::kSlotsMax> rows = {};  // The ballot of each replica's row.
    std::array<peer::VoteResult, Quorum::kSlotsMax> results = {};
    bool may_be_stored = false;  // A peer has failed, rather than refused, while the row was offered.
  };

  // REQUIRES: `self` is one of the replicas.
  Quorum::Slots PeersOf(NodeId self) const {
    return (replicas.first() | replicas.second()) & ~(1u << replicas.SlotOf(self));
  }

  std::string row_key;
  std::vector<Waiting> waiting;  // Never empty.
  ReplicaSet replicas;
  int failures = 0;         // Lost rounds since the last decided one.
  Timestamp bar;            // The next ballot must exceed this.
  bool has_loaded = false;  // It has been in kLoading.

  // The current stage.
  Stage stage = Stage::kPausing;
  OpId op = 0;  // Identifies its questions and answers.
  Instant begun;
  Instant until;
  Quorum::Slots unasked = 0;       // These replicas are asked later, if at all.
  Quorum::Slots spared = 0;        // These are behind a late link, and are not asked.
  Quorum::Slots spare_reader = 0;  // In kReading, the replica that was not asked at first.
  Tally tally;

  // The current ballot.
  Timestamp ballot;
  bool is_short = false;
  Timestamp base;                       // The ballot of this node's row.
  Timestamp cut;                        // This node's stable cut, from before it read that row.
  peer::Room room = peer::Room::kPuts;  // The disk space that the replicas must have to promise.
  std::shared_ptr<const Register> proposed;
  RecordBytes record;  // `proposed`, encoded.
};

}  // namespace gyre
