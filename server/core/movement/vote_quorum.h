// The quorum rules of voter_recovery.h: when a node has heard from enough voters to vote in a range.
//
// Every decided value is on a majority of the range's replicas. So a node that has copied the rows of enough
// voters to meet every such majority has every decided value. The functions are pure.
#pragma once

#include <map>
#include <set>
#include <vector>

#include "server/core/message/turn.h"

namespace gyre {

// What this node must do before it votes in one range of a linearizable keyspace.
struct RangeDuty {
  uint32_t keyspace = 0;
  TokenRange range;
  std::vector<NodeId> others;  // The replicas that may have decided values.
  size_t need = 0;             // How many voters among them meet every majority.
  std::vector<NodeId> compared = {};
  // Voters that cannot read some rows of the range. They may have lost a decided value, so they do not count.
  std::set<NodeId> unreadable = {};
  bool loss_accepted = false;  // By an operator.
  bool votes = false;          // This node already votes here, ahead of its other ranges.
  OpId comparison = 0;         // The one under way, or 0.
};

// The answers to this node's current question, from the peers that are linked.
using VoterAnswers = std::map<NodeId, peer::Reach>;

// Whether the rows of `node` count: it has answered that it votes, or a loss is accepted.
bool IsSource(const RangeDuty& duty, const VoterAnswers& answers, NodeId node);
// Whether enough sources were compared. After an accepted loss that means all of them, so that no more is
// lost than necessary.
bool IsMet(const RangeDuty& duty, const VoterAnswers& answers);
// Whether too few voters are left. A member that is down is expected back, unless it was declared dead. A
// node that leaves the cluster is not, because it is often removed for being dead. But while it is up, its
// answer is awaited.
bool IsHopeless(const RangeDuty& duty, const VoterAnswers& answers, const Turn& turn);

}  // namespace gyre
