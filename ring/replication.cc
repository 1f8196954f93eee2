// Groups arcs by their holders, and counts quorums among those.
#include "ring/replication.h"

#include <algorithm>
#include <numeric>
#include <utility>

namespace gyre {

std::vector<NodeId> Replication::NodesOf(std::span<const MemberIndex> members) const {
  std::vector<NodeId> nodes;
  nodes.reserve(members.size());
  for (const MemberIndex member : members) nodes.push_back(ring_->members()[member].id);
  return nodes;
}

std::vector<ReplicaRange> Replication::Ranges() const {
  std::vector<ReplicaRange> ranges;
  ranges.reserve(ring_->arc_count());
  for (size_t arc = 0; arc < ring_->arc_count(); ++arc) {
    const auto holders = HoldersOfArc(arc);
    ReplicaRange range{{ring_->ArcBegin(arc), ring_->ArcEnd(arc)}, {holders.begin(), holders.end()}};
    std::ranges::sort(range.members);
    ranges.push_back(std::move(range));
  }
  return MergeNeighbours(std::move(ranges),
                         [](const ReplicaRange& a, const ReplicaRange& b) { return a.members == b.members; });
}

std::vector<ReplicaRange> Replication::RangesOf(NodeId node) const {
  const int index = ring_->IndexOf(node);
  std::vector<ReplicaRange> ranges = Ranges();
  std::erase_if(ranges,
                [&](const ReplicaRange& range) { return std::ranges::count(range.members, index) == 0; });
  return ranges;
}

size_t Replication::QuorumSize(Need need) const {
  const ReplicaCount count = need == Need::kRead ? r_ : need == Need::kWrite ? w_ : ReplicaCount{};
  return static_cast<size_t>(std::max<int64_t>(AnswersNeeded(count, static_cast<int>(copies())), 1));
}

size_t Replication::MeetingEvery(Need need) const {
  return copies() + 1 - std::min(QuorumSize(need), copies() + 1);
}

Positions Replication::WithoutQuorum(Need need, const std::vector<bool>& counts) const {
  std::vector<Positions> widths = CopiesLeft(counts);
  widths.resize(std::min(widths.size(), QuorumSize(need)));
  return std::accumulate(widths.begin(), widths.end(), Positions{0});
}

std::vector<Positions> Replication::CopiesLeft(const std::vector<bool>& counts) const {
  std::vector<Positions> widths(copies() + 1);
  for (size_t arc = 0; arc < ring_->arc_count(); ++arc) {
    size_t left = 0;
    for (const MemberIndex member : HoldersOfArc(arc)) left += counts[member] ? 1 : 0;
    widths[left] += TokenRange{ring_->ArcBegin(arc), ring_->ArcEnd(arc)}.width();
  }
  return widths;
}

}  // namespace gyre
