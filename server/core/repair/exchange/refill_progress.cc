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
  if (!peer_fills) filled_by_full_.insert(key);
  filled_.insert(key);
}

void RefillProgress::Compared(const RepairTask::Key& key, const RepairResult& result, bool differed_before) {
  if (complete()) return;
  if (result.confirmed) damaged_.Note(key, result.unread);
  // A range with hot keys is never equal. But this node now has all that the peer had when the comparison
  // began, and it gets later writes directly.
  if (result.equal || (differed_before && result.confirmed && !result.skipped)) filled_.insert(key);
  if (result.confirmed && !result.skipped && (result.equal || differed_before)) filled_by_full_.insert(key);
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
  // A member without copies compares nothing. But once it is full, others rely on what it says of the cut.
  if (shared.empty() && turn.spans_regions() && turn.layouts.HasMember(turn.self) && !replica_.cuts().known)
    return;
  if (!joins) damaged_.FillPastDamage(replica_, shared, filled_);
  complete_ = !joins && !early && std::ranges::includes(filled_, shared);
  if (complete_) {
    damaged_.RefillEnded();
  } else {
    full_ranges_ = FullRanges(turn, ranges);
  }
}

// If a replica of the group is given up, or there is no other, a write may be left only in another region.
bool RefillProgress::IsFullInGroup(const Turn& turn, const KeyspaceSpec& keyspace,
                                   const ReplicaRange& range) const {
  if (!keyspace.local_quorums) return false;
  std::vector<NodeId> others = turn.view()->ReplicationOf(keyspace).NodesOf(range.members);
  std::erase_if(others, [&](NodeId node) { return node == turn.self || turn.IsFar(node); });
  return !others.empty() && std::ranges::all_of(others, [&](NodeId node) {
    return filled_by_full_.contains(RepairTask{.peer = node, .keyspace = keyspace.id, .range = range}.key());
  });
}

// No range is full during a rebalance, or before a member has reported that might know a later layout.
KeySpans RefillProgress::FullRanges(const Turn& turn, ReplicaRangesCache& ranges) const {
  if (turn.layouts.moving() || !replica_.cuts().known) return {};
  std::vector<KeySpan> spans;
  for (const KeyspaceSpec& keyspace : turn.view()->layout.keyspaces) {
    for (const ReplicaRange& range : ranges.OwnOf(turn.view(), keyspace, turn.self)) {
      const auto is_done = [&](MemberIndex member) {
        const NodeId node = turn.view()->ring.members()[member].id;
        return node == turn.self || turn.layouts.GaveUp(node) ||
               filled_.contains(RepairTask{.peer = node, .keyspace = keyspace.id, .range = range}.key());
      };
      if (std::ranges::all_of(range.members, is_done) || IsFullInGroup(turn, keyspace, range))
        std::ranges::move(SpansOf(keyspace.id, range), std::back_inserter(spans));
    }
  }
  return KeySpans(std::move(spans));
}

}  // namespace gyre
