// Decides when a store that was lost is full again.
//
// C has lost its store, and with it writes that it had confirmed. Any other replica may hold the only other
// copy of one. So C is full only when it has compared each of its ranges with each other replica.
//
// With local quorums, a read needs only the writes of its own group. So E2 answers reads once it has compared
// with E1 and E3, if neither refilled then. Two empty stores would agree that every key is absent.
//
// ReplicaState says whether the node refills. This class only reports the end. Not thread-safe.
#pragma once

#include <optional>
#include <set>
#include <utility>

#include "server/core/layout/replica_ranges_cache.h"
#include "server/core/repair/exchange/damaged_sources.h"

namespace gyre {

class RefillProgress {
 public:
  // The arguments must outlive this.
  RefillProgress(const Replica& replica, DamagedSources& damaged) : replica_(replica), damaged_(damaged) {}

  // `shared`: all that the round compares.
  void RoundBegun(const std::set<RepairTask::Key>& shared);
  // The survey has found that range equal.
  void FoundEqual(const RepairTask::Key& key, bool peer_fills);
  // `differed_before`: the last comparison of that range has not found it equal either.
  void Compared(const RepairTask::Key& key, const RepairResult& result, bool differed_before);
  void RoundEnded(const Turn& turn, const std::set<RepairTask::Key>& shared, ReplicaRangesCache& ranges);
  void LayoutsChanged() {
    full_ranges_.reset();
    filled_by_full_.clear();
  }
  bool HasFilled(const RepairTask::Key& key) const { return filled_.contains(key); }

  // Whether the store needs no further comparison to be full.
  bool complete() const { return complete_ || !replica_.refilling(); }
  // Once after each round of a refill: the ranges in which this node may answer reads.
  std::optional<KeySpans> TakeFullRanges() { return std::exchange(full_ranges_, std::nullopt); }

 private:
  static constexpr Duration kLayoutArrives = Seconds(3);

  KeySpans FullRanges(const Turn& turn, ReplicaRangesCache& ranges) const;
  bool IsFullInGroup(const Turn& turn, const KeyspaceSpec& keyspace, const ReplicaRange& range) const;

  const Replica& replica_;
  DamagedSources& damaged_;
  std::set<RepairTask::Key> filled_;          // Found equal since the refill began, or wholly exchanged.
  std::set<RepairTask::Key> filled_by_full_;  // Of those: by these layouts, with a peer that did not refill.
  std::optional<KeySpans> full_ranges_;
  std::optional<Instant> first_round_ended_at_;
  bool complete_ = false;
};

}  // namespace gyre
