// Whether this node may vote in Paxos rounds, and what it saves so that it still may after a restart.
//
// Paxos assumes that a voter remembers its promises and its rows. Syncing each promise would make a write
// wait for the disk twice. So a node saves one number for all keys: its *reach*, a ballot that none of its
// promises exceeds. Ballots are clock readings, so the reach can be saved ahead of time, like a lease.
//
// A node that has lost its store, or runs on an older copy of its disk, has *forgotten*. It must catch up
// with the other voters (movement/voter_recovery.h) before it votes again:
//
//   state            votes                             after a restart
//   -------------------------------------------------------------------
//   kAbstaining      nowhere                           kAbstaining
//   kInSomeRanges    in the ranges that it has caught  kAbstaining
//                    up in
//   kSaving          in those ranges, if any           kAbstaining
//   kVoting          everywhere                        kVoting
//
//   kAbstaining ◀──▶ kInSomeRanges ──▶ kSaving ──▶ kVoting
//
// A node can skip kInSomeRanges. It returns to kAbstaining if its disk turns out to be an older copy.
//
// In any state, a node casts no vote in a range that it is still refilling, or before it knows which
// timestamps the members have confirmed (Cuts::known).
//
// Each member also saves the highest reach that it has heard from each other member. If B reports a reach for
// A that A's store never recorded, A is running on an older copy. A also raises its reach after it has stored
// any rows, so this check covers ordinary keyspaces, too.
#pragma once

#include <cstdint>
#include <optional>
#include <string_view>

#include "server/core/message/turn.h"
#include "server/core/replica/replica.h"
#include "storage/format/register_codec.h"

namespace gyre {

// Not thread-safe.
class VotingRight {
 public:
  enum class State : uint8_t { kAbstaining, kInSomeRanges, kSaving, kVoting };

  // `stored` is what the last run left on disk. A replica that is refilling has forgotten, whatever that
  // says. `replica` must outlive this.
  VotingRight(const Replica& replica, VoterState stored);

  State state() const;
  // Whether the node has yet to catch up in all ranges: kAbstaining or kInSomeRanges.
  bool forgot() const { return current_.forgot; }
  bool CanVoteEverywhere() const;
  bool CanVoteOn(std::string_view row_key) const;
  // Whether a scan may count on this node's rows. A scan makes no promise, so kSaving is enough.
  bool CanServe(const Turn& turn, const peer::FetchPage& page) const;
  // What is on disk.
  const VoterState& durable() const { return durable_; }
  // The highest reach that this member has told, or 0.
  Timestamp HeardOf(NodeId member) const;

  // Begins to save a higher reach if `ballot` comes close to it. Returns whether the reach on disk covers
  // `ballot`, so that it may be promised.
  bool ExtendReachTo(const Turn& turn, Timestamp ballot);
  // A batch with Outbox::voter has ended.
  void OnSaveEnded(const VoterState& saved, bool ok);
  // Begins to save a higher reach if rows were stored since the last time, but at most once in `interval`.
  void RaiseReachAfterWrites(const Turn& turn, Duration interval);
  // Saves what a failed batch has lost, or what was heard. To be called about once a second.
  void SaveChanges(const Turn& turn);

  // A member has told its reach, and the highest that it has heard from this node. Returns true if that
  // shows this store to be an older copy. The member's reach is left to SaveChanges.
  bool OnReachHeard(const Turn& turn, NodeId member, const peer::Reach& said);
  // No forgotten promise is above `promised`, which therefore becomes part of the reach.
  void OnCaughtUp(const Turn& turn, Timestamp promised);
  // `ranges` replace the earlier ones.
  void OnCaughtUpIn(KeySpans ranges) { caught_up_ = std::move(ranges); }
  // The store's mark of a refill is about to be erased. Until now, it has stood for `forgot` on disk.
  void OnRefillComplete(const Turn& turn);

 private:
  static constexpr uint64_t kLeaseMs = 400;

  void Save(const Turn& turn);

  const Replica& replica_;
  VoterState current_;
  VoterState durable_;
  std::optional<VoterState> saving_;  // The last state that is on its way to the disk.
  KeySpans caught_up_;
  uint64_t commits_covered_ = 0;  // Replica::commits_ended at the last RaiseReachAfterWrites
  Instant next_raise_at_;
  // A peer that reports a reach between these two proves that this store is an older copy.
  Timestamp reach_at_start_;
  std::optional<Timestamp> first_raised_to_;
};

}  // namespace gyre
