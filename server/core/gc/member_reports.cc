// Minima and maxima over the members' reports.
#include "server/core/gc/member_reports.h"

#include <algorithm>
#include <optional>
#include <set>
#include <utility>
#include <vector>

#include "server/core/layout/active_members.h"

namespace gyre {
namespace {

// W1 and W2 join a region without copies, so neither has incoming ranges. They hear each other before they
// hear the east, and neither knows yet how far the cut has advanced.
bool JoinsRegion(const Turn& turn, NodeId node) { return turn.spans_regions() && turn.layouts.Joins(node); }

}  // namespace

MemberReports::Arrival MemberReports::OnHeartbeat(NodeId from, const Entry& entry) {
  Entry& last = entries_[from];
  if (entry.op <= last.op) return Arrival::kOvertaken;
  return std::exchange(last, entry).fence == entry.fence ? Arrival::kAccepted
                                                         : Arrival::kAcceptedWithNewFence;
}

void MemberReports::OnMembersChanged(const Turn& turn, bool was_non_member) {
  // What a non-member has heard may be weeks old, and would excuse it from too little.
  if (was_non_member) entries_.clear();
  const size_t dead_nodes = turn.view()->layout.given_up.size();
  if (std::exchange(dead_nodes_, dead_nodes) == dead_nodes) return;
  death_epoch_ = turn.view()->layout.epoch;
  entries_.clear();
}

const MemberReports::Entry* MemberReports::Find(NodeId node) const {
  const auto entry = entries_.find(node);
  return entry == entries_.end() ? nullptr : &entry->second;
}

Timestamp MemberReports::Lowest(const Turn& turn, const peer::CutReport& own, CutStage stage) const {
  Timestamp lowest = kTimestampInfinite;
  for (const NodeId node : ActiveMembers(turn.layouts)) {
    if (node == turn.self) {
      lowest = std::min(lowest, own.*stage);
      continue;
    }
    const Entry* const entry = Find(node);
    if (entry == nullptr) return Timestamp();
    if (stage == &peer::CutReport::exchanged && entry->fence != turn.view()->layout.fence) return Timestamp();
    lowest = std::min(lowest, entry->cuts.*stage);
  }
  return lowest == kTimestampInfinite ? Timestamp() : lowest;  // All members may be declared dead.
}

Timestamp MemberReports::HighestOfThisLayout(const Turn& turn) const {
  Timestamp highest;
  for (const auto& [node, entry] : entries_) {
    if (entry.fence == turn.view()->layout.fence)
      highest = std::max({highest, entry.cuts.cut, entry.cuts.kept_cut});
  }
  return std::min(highest, kTimestampMax);
}

Timestamp MemberReports::CutOfCompleteReplicas(const Turn& turn) const {
  // A member that leaves has ranges only in the old layout.
  const bool stays = turn.view()->ring.IndexOf(turn.self) >= 0;
  const std::shared_ptr<const View>& view = stays ? turn.view() : turn.reads();
  std::vector<Timestamp> cuts(view->ring.members().size());
  for (const auto& [node, entry] : entries_) {
    const int index = view->ring.IndexOf(node);
    if (index >= 0 && !entry.cuts.incomplete) cuts[index] = entry.cuts.cut;
  }
  std::set<Copies> seen;
  std::optional<Timestamp> lowest;
  for (const KeyspaceSpec& keyspace : view->layout.keyspaces) {
    if (!seen.insert(keyspace.copies()).second) continue;
    for (const ReplicaRange& range : ranges_.OwnOf(view, keyspace, turn.self)) {
      Timestamp cut;
      for (const MemberIndex index : range.members) cut = std::max(cut, cuts[index]);
      lowest = std::min(lowest.value_or(cut), cut);
    }
  }
  return lowest.value_or(Timestamp());
}

bool MemberReports::ShowLostPromises(const Turn& turn) const {
  bool all_reported = true;
  for (const NodeId node : ActiveMembers(turn.layouts)) {
    if (node == turn.self) continue;
    const Entry* const entry = Find(node);
    if (entry == nullptr) {
      all_reported = false;
    } else if (!entry->cuts.incomplete && !JoinsRegion(turn, node)) {
      return true;
    }
  }
  return all_reported;
}

bool MemberReports::ShowCutBeforeRebalance(const Turn& turn) const {
  bool all_reported = true;
  for (const Member& old : turn.layouts.other->layout.members) {
    const Entry* const entry = Find(old.id);
    if (entry == nullptr || entry->fence != turn.view()->layout.fence) {
      all_reported = all_reported && turn.layouts.GaveUp(old.id);
    } else if (!entry->cuts.incomplete || !entry->cuts.kept_cut.is_zero()) {
      return true;
    }
  }
  return all_reported;
}

}  // namespace gyre
