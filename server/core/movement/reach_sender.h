// Tells the members whether this node votes, and its *reach*: a ballot that none of its promises exceeds.
//
// Peers keep the highest reach that they have heard. It shows a node that its disk is an older copy, and
// gives a node that has lost its store its blanket promise. The same message carries the questions and
// answers of voter_recovery.h, and the token of consensus/short_round.h.
//
// Under load there is a new reach every second, and each receiver writes it to its disk. So in a large
// cluster only neighbours (layout/neighbours.h) hear each one, and the other members one in ten seconds.
#pragma once

#include <map>
#include <set>

#include "server/core/consensus/register_acceptor.h"

namespace gyre {

// `question` is always this node's open question, or 0. Not thread-safe.
class ReachSender {
 public:
  // `acceptor` must outlive this.
  explicit ReachSender(RegisterAcceptor& acceptor) : right_(acceptor.right()), tokens_(acceptor.tokens()) {}

  // Returns true about once a second, when SendToSome is due.
  bool TakeTurn(Instant now);
  // Sends to the members that need a new reach, have asked, or must hear the question.
  void SendToSome(const Turn& turn, OpId question, const std::set<NodeId>& neighbours);
  void SendTo(const Turn& turn, NodeId node, OpId question);

  // A peer's message with its question, which may be 0. Returns true if the question is new.
  bool OnQuestion(NodeId from, OpId its_question);
  // The peer may have restarted, and then numbers its rounds anew.
  void OnPeerLost(NodeId node) {
    askers_.erase(node);
    tokens_.Revoke(node);
  }

 private:
  static constexpr Duration kEvery = Seconds(1);
  static constexpr Duration kAllMembersEvery = Seconds(10);

  struct Asker {
    OpId question = 0;
    bool waits = false;  // It has asked since the last regular message. An answer may be lost, or change.
  };

  const VotingRight& right_;
  ShortRoundTokens& tokens_;
  std::map<NodeId, Asker> askers_;
  Timestamp neighbours_reach_;  // As last sent to them.
  Timestamp members_reach_;
  Instant next_at_;
  Instant members_at_;
};

}  // namespace gyre
