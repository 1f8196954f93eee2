// Which ranges this node loses, and whether it has compared those that it must.
#include "server/core/movement/parting_ranges.h"

#include <algorithm>
#include <map>
#include <utility>

#include "ring/ring_diff.h"
#include "server/core/layout/replica_ranges_cache.h"
#include "server/core/movement/movement_task.h"

namespace gyre {

void PartingRanges::OnLayoutsChanged(const Turn& turn) {
  if (turn.layouts.reads_other && !refill_.complete() && planned_by_ != turn.view()) Plan(turn);
  Look(turn);
}

void PartingRanges::Tick(const Turn& turn) {
  if (!parting_.empty() && turn.now.steady >= look_at_) Look(turn);
}

std::optional<Instant> PartingRanges::next_deadline() const {
  return checked_ ? std::nullopt : std::optional(look_at_);
}

void PartingRanges::Plan(const Turn& turn) {
  planned_by_ = turn.view();
  planned_at_ = turn.now.steady;
  parting_.clear();
  std::map<std::pair<Copies, Copies>, size_t> places;
  for (const KeyspaceSpec& after : turn.view()->layout.keyspaces) {
    const KeyspaceSpec* const before = turn.layouts.other->Keyspace(after.id);
    if (before == nullptr) continue;
    const auto [place, is_new] = places.try_emplace({before->copies(), after.copies()}, parting_.size());
    if (is_new) parting_.push_back({{}, RangesOf(turn, *before, after)});
    parting_[place->second].keyspaces.push_back(after.id);
  }
}

std::vector<PartingRanges::Range> PartingRanges::RangesOf(const Turn& turn, const KeyspaceSpec& before,
                                                          const KeyspaceSpec& after) {
  const std::shared_ptr<const View>& old = turn.layouts.other;
  ReplicaRangesCache cache;
  const auto& own = cache.OwnOf(old, before, turn.self);
  std::vector<Range> ranges;
  for (RingChange& change : DiffRings(old->ReplicationOf(before), turn.view()->ReplicationOf(after))) {
    if (std::erase(change.before, turn.self) == 0) continue;
    // In a range that this node keeps, only a replica that stays can end the wait. A new one may lose its
    // store before it has checked this one.
    if (IsAmong(change.after, turn.self))
      std::erase_if(change.after, [&](NodeId node) { return !IsAmong(change.before, node); });
    for (const TokenRange& range : own) {
      if (range.Contains(change.end) || change.Contains(range.end))
        ranges.push_back({range, change.before, change.after});
    }
  }
  return ranges;
}

void PartingRanges::Look(const Turn& turn) {
  look_at_ = turn.now.steady + kLookEvery;
  if (!turn.layouts.reads_other || refill_.complete()) {
    parting_.clear();
    planned_by_ = nullptr;
  }
  checked_ = std::ranges::none_of(parting_, [&](const Alike& alike) {
    return std::ranges::any_of(alike.ranges,
                               [&](const Range& range) { return IsAwaited(turn, range, alike.keyspaces); });
  });
}

bool PartingRanges::IsAwaited(const Turn& turn, const Range& range,
                              const std::vector<uint32_t>& keyspaces) const {
  if (std::ranges::any_of(range.after,
                          [&](NodeId node) { return turn.Up(node) && !turn.layouts.GaveUp(node); }))
    return false;
  // No row is vetted without all old replicas, and a node is often removed because it is dead.
  const auto is_dead_leaver = [&](NodeId node) {
    return !turn.Up(node) && !turn.layouts.GaveUp(node) && turn.view()->ring.IndexOf(node) < 0;
  };
  if (turn.now.steady >= planned_at_ + kLinksComeUp && std::ranges::any_of(range.before, is_dead_leaver))
    return false;
  return std::ranges::any_of(range.before, [&](NodeId node) {
    return !turn.layouts.GaveUp(node) && std::ranges::any_of(keyspaces, [&](uint32_t keyspace) {
      return !refill_.HasFilled(RepairTask{.peer = node, .keyspace = keyspace, .range = range.tokens}.key());
    });
  });
}

}  // namespace gyre
