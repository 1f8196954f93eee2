// The short round: a Paxos round that takes one round trip instead of two, for keys with three replicas.
//
// An ordinary round first collects promises from a majority, to learn the newest row, and then sends the new
// row. With three replicas, the proposer A and either peer are a majority. So the peer can finish the first
// phase itself, on A's behalf:
//
//   - A promises a new ballot to itself. It applies the calls to its own row, the *base*.
//   - A sends B and C an *offer*: the new row, and the base's ballot.
//   - B makes all checks of a prepare, and also checks that its own row is not newer than the base. It then
//     promises, stores the new row, and confirms. C does the same.
//   - After the first confirmation, A stores the row, too. Any two confirmations decide it. If C has
//     refused the offer, it now gets the row by an ordinary accept.
//
// This is still Paxos. At the moment when B stores the row, a majority (A and B) has promised its ballot, and
// the base is the newest of their rows. So the row is exactly what an ordinary round with those two promises
// would have proposed. There is no lease and no leader, and no clock is trusted.
//
// Until a peer has made that check, the row is only a guess: A may have missed a write that B and C have
// decided. And a stored row wins every merge against lower ballots, so a wrong guess would erase that write.
// Hence the first three of these rules. The others ensure that A's half of the majority is still valid.
//
//   1. A peer discards an offer that it refuses. (It does keep the row of a refused ordinary accept.)
//   2. A does not store the row before a peer has confirmed it.
//   3. After a refusal, A takes a new ballot. C may have stored the first row, and a ballot must never have
//      two rows.
//   4. A's promise must not outlive A's store. Suppose that an offer is delayed, while A loses its store,
//      catches up, and votes again. To rule that out, an offer quotes a *token* that B has given to A. B
//      revokes the token when A asks to catch up, which A must do before it votes (voter_recovery.h). The
//      message that brings the token also tells A if its disk is an older copy, so A knows before it offers.
//   5. An offer carries A's stable cut, and B refuses a cut below the GC watermark. Otherwise B might have
//      erased a newer row that had deleted the base's value, and would now bring that value back.
//   6. Only a node that has issued a token gets an offer. As for any proposal, both nodes must also have the
//      same placement of keys (Node::WorksByOther).
//
// Two more rules do not affect safety, but keep the outcome of a write certain when two proposers meet:
//
//   - While A's short round runs, A refuses the other nodes' proposals for that key. So one confirmation is
//     enough to decide the row, unless a node fails.
//   - If both peers refuse, the row was stored nowhere. Its writes then count as never proposed.
#pragma once

#include <absl/container/flat_hash_map.h>
#include <cstdint>

#include "server/core/layout/replica_set.h"
#include "server/core/message/turn.h"

namespace gyre {

// The tokens of rule 4, in both directions. They are kept only in memory. Not thread-safe.
class ShortRoundTokens {
 public:
  // `first` is above every token of this node's earlier runs, and is not 0.
  explicit ShortRoundTokens(uint64_t first) : next_(first) {}

  // Returns the proposer's token, which is a new one if the last was revoked.
  uint64_t IssueTo(NodeId proposer);
  void Revoke(NodeId proposer) { issued_.erase(proposer); }
  bool IsValid(NodeId proposer, uint64_t token) const;
  // Whether the offer `op` is the newest from its sender. A repeated message must not be judged
  // twice, because a refusal tells the proposer that the row was never stored here, and never will be.
  bool IsNewest(NodeId proposer, OpId op);

  // `token` is 0 if the peer takes no offers.
  void OnReceived(NodeId peer, uint64_t token) { received_[peer] = token; }
  uint64_t ReceivedFrom(NodeId peer) const;

 private:
  struct Issued {
    uint64_t token = 0;
    OpId newest = 0;
  };

  uint64_t next_;
  absl::flat_hash_map<NodeId, Issued> issued_;
  absl::flat_hash_map<NodeId, uint64_t> received_;
};

// Whether this node's rounds on a key with these replicas may be short, as far as the cluster's state goes.
// Safety needs three replicas, no rebalance, and the tokens. The other conditions avoid rounds that would
// fail, or would be slower: with only one prompt peer, its sync and this node's happen one after the other.
bool AllowsShortRounds(const Turn& turn, const ReplicaSet& replicas, const ShortRoundTokens& tokens);

}  // namespace gyre
