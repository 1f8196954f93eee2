// Which ranges a refill has compared with which replicas.
#include "server/core/repair/exchange/refill_progress.h"

#include <algorithm>
#include <iterator>

namespace gyre {

void RefillProgress::RoundBegun(const std::set<RepairTask::Key>& shared) {
  std::erase_if(filled_, [&](const RepairTask::Key& key) { return !shared.contains(key); });
}

void RefillProgress::FoundEqual(const RepairTask::Key& key, bool peer_fills) {
  if (complete()) return;
  if (!peer_fills) damaged_.Note(key, {});
  filled_.insert(key);
}

void RefillProgress::Compared(const RepairTask::Key& key, const RepairResult& result, bool differed_before) {
  if (complete()) return;
  if (result.confirmed) damaged_.Note(key, result.unread);
  // A range with hot keys is never equal. But this node now has all that the peer had when the comparison
  // began, and it gets later writes directly.
  if (result.equal || (differed_before && result.confirmed && !result.skipped)) filled_.insert(key);
}

void RefillProgress::RoundEnded(const Turn& turn, const std::set<RepairTask::Key>& shared,
                                ReplicaRangesCache& ranges) {
  if (complete()) return;
  // A node that joins shares nothing until reads go by its layout, so it refills until then.
  const bool joins = turn.reads()->ring.IndexOf(turn.self) < 0 && turn.view()->ring.IndexOf(turn.self) >= 0;
  // If it shares nothing by the layout on its disk, the members get some time to send it a later one.
  if (!first_round_ended_at_) first_round_ended_at_ = turn.now.steady;
  // While a cluster shrinks to this node, it needs that time to hear the stable cut of those that leave.
  const bool alone = !turn.layouts.moving() && turn.view()->ring.IndexOf(turn.self) >= 0 &&
                     turn.view()->layout.members.size() == 1;
  const bool early = shared.empty() && !alone && turn.now.steady - *first_round_ended_at_ < kLayoutArrives;
  if (!joins) damaged_.FillPastDamage(holdings_, shared, filled_);
  complete_ = !joins && !early && std::ranges::includes(filled_, shared);
  if (complete_) {
    damaged_.RefillEnded();
  } else {
    full_ranges_ = FullRanges(turn, ranges);
  }
}

// No range is full during a rebalance, or before a member has reported that might know a later layout.
KeySpans RefillProgress::FullRanges(const Turn& turn, ReplicaRangesCache& ranges) const {
  if (turn.layouts.moving() || !holdings_.cuts().known) return {};
  std::vector<KeySpan> spans;
  for (const KeyspaceSpec& keyspace : turn.view()->layout.keyspaces) {
    for (const ReplicaRange& range : ranges.OwnOf(turn.view(), keyspace, turn.self)) {
      const auto is_done = [&](MemberIndex member) {
        const NodeId node = turn.view()->ring.members()[member].id;
        return node == turn.self || turn.layouts.GaveUp(node) ||
               filled_.contains(RepairTask{.peer = node, .keyspace = keyspace.id, .range = range}.key());
      };
      if (std::ranges::all_of(range.members, is_done))
        std::ranges::move(SpansOf(keyspace.id, range), std::back_inserter(spans));
    }
  }
  return KeySpans(std::move(spans));
}

}  // namespace gyre
