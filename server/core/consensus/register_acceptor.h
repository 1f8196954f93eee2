// The acceptor of Paxos: this node's votes on the linearizable keys of which it is a replica.
//
// It answers each request of a proposer (register_proposer.h), which may be this node:
//
//   read      It shows its durable row, and says whether that *counts*: whether no higher ballot is promised.
//   prepare   It promises to accept no lower ballot, and shows its latest row. The ballot must be above its
//             last promise and above that row's ballot.
//   accept    It stores the row and confirms, unless it has promised a higher ballot.
//   offer     A prepare and an accept in one, with the further checks of short_round.h.
//
// Promises are kept only in memory. None exceeds the *reach*, one ballot that is saved for all keys
// (voting_right.h). After a restart, the node acts as if it had promised that reach for every key. Such a
// promise for all keys is its *blanket promise*.
#pragma once

#include <absl/container/flat_hash_map.h>
#include <cstdint>
#include <string>
#include <vector>

#include "server/core/consensus/short_round.h"
#include "server/core/consensus/voting_right.h"

namespace gyre {

// Not thread-safe.
class RegisterAcceptor {
 public:
  // `stored` is what the last run left on disk, and `first_token` is above that run's tokens. `replica` must
  // outlive this.
  RegisterAcceptor(Replica& replica, VoterState stored, uint64_t first_token);

  // `input` holds a peer::Propose. The answer is a Vote, except that a stored row gets a StoreReply.
  // If the key `is_reserved` for this node's own short round, the proposal is refused.
  void Answer(const Turn& turn, FromPeer input, bool is_reserved);
  // Returns the proposals that have waited for the batch to save a reach. The caller must step them again.
  std::vector<FromPeer> Committed(const Turn& turn, const gyre::Committed& batch);
  // Forgets the promises that the stable cut has passed. To be called about once a second.
  void Tidy(const Turn& turn);

  // A new ballot for the key must exceed this, and also the ballot of the key's row.
  Timestamp Bar(const std::string& row_key) const;
  // The indexes of those `rows` that might not have counted for a get, because a higher ballot was promised.
  // The rows were just read for `request`. It may name too many, but never too few.
  std::vector<uint32_t> Contested(const PageRequest& request, const std::vector<Row>& rows) const;

  ShortRoundTokens& tokens() { return tokens_; }
  const ShortRoundTokens& tokens() const { return tokens_; }
  VotingRight& right() { return right_; }
  const VotingRight& right() const { return right_; }
  // This node has the rows of all its ranges again. No promise that it has forgotten, or that it inherits
  // with a range, is above `promised`.
  void CaughtUp(const Turn& turn, Timestamp promised);
  // The same for `ranges` only, which replace the earlier ones.
  void CaughtUpIn(KeySpans ranges, Timestamp promised);

 private:
  static constexpr size_t kPromiseBytesMax = 16 << 20;
  static constexpr size_t kWaitingMax = 16384;
  static constexpr size_t kWaitingBytesMax = 64 << 20;

  absl::StatusCode Check(const Turn& turn, const peer::Propose& asked) const;
  bool HasValidToken(const FromPeer& input, peer::Offer& offer);
  bool IsBaseCurrent(const peer::Offer& offer, const RecordBytes& row) const;
  // `input` holds the request. TryToPromise, Accept and Store may move from it.
  void Read(const Turn& turn, const FromPeer& input, const peer::Read& read, const RecordBytes& row) const;
  bool TryToPromise(const Turn& turn, FromPeer& input, Timestamp ballot, peer::Room room,
                    const RecordBytes& row);
  void Accept(const Turn& turn, FromPeer& input, peer::Accept accept, const RecordBytes& row);
  void Store(const Turn& turn, FromPeer& input, RecordBytes record, peer::Room room);
  peer::Vote Showing(const RecordBytes& row, Timestamp known) const;
  Timestamp Promised(const std::string& row_key) const;
  void Promise(const std::string& row_key, Timestamp ballot);
  void EndPromise(const Turn& turn, const std::string& row_key);

  Replica& replica_;
  VotingRight right_;
  ShortRoundTokens tokens_;
  Timestamp blanket_promise_;
  // By row key. A promise ends once the key's durable row has that ballot, or a higher one.
  absl::flat_hash_map<std::string, Timestamp> promises_;
  size_t promise_bytes_ = 0;
  // A page is read on another thread, and a promise may end meanwhile. So this records when one last did, by
  // a hash of its key.
  std::vector<Instant> promise_ended_ = std::vector<Instant>(4096, Instant::min());
  std::vector<FromPeer> waiting_;  // Prepares and offers whose ballot is above the reach on disk.
  size_t waiting_bytes_ = 0;       // Of their rows.
};

}  // namespace gyre
