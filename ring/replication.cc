// Groups arcs by their holders, and counts quorums among those.
#include "ring/replication.h"

#include <algorithm>
#include <utility>

namespace gyre {

Replication::Replication(const Ring& ring, size_t n, std::span<const RegionCopies> regions,
                         bool local_quorums, ReplicaCount r, ReplicaCount w)
    : ring_(&ring), r_(r), w_(w) {
  for (const RegionCopies& each : regions) {
    const int region = ring.IndexOfRegion(each.region);
    if (region >= 0) AddPart(static_cast<uint8_t>(region), static_cast<size_t>(each.n));
  }
  local_ = local_quorums && part_count_ > 1;
  if (part_count_ > 0) return;
  const int region = ring.regions().size() == 1 ? 0 : ring.IndexOfRegion(kDefaultRegion);
  AddPart(region < 0 ? kAllMembers : static_cast<uint8_t>(region), std::max<size_t>(n, 1));
}

void Replication::AddPart(uint8_t region, size_t n) {
  n = std::min({n, ring_->ListsOf(region).stride, Ring::kPreferencesMax - copies_});
  if (n == 0 || part_count_ == parts_.size()) return;
  parts_[part_count_++] = {region, static_cast<uint8_t>(n)};
  copies_ = static_cast<uint8_t>(copies_ + n);
}

size_t Replication::PartOf(std::string_view region) const {
  const int index = ring_->IndexOfRegion(region);
  size_t part = 0;
  while (part < part_count_ && parts_[part].region != index && parts_[part].region != kAllMembers) ++part;
  return part;
}

uint32_t Replication::SlotsOfPart(size_t part) const {
  uint32_t slots = (1u << parts_[part].copies) - 1;
  for (const Part& earlier : parts().first(part)) slots <<= earlier.copies;
  return slots;
}

size_t Replication::CopiesIn(std::string_view region) const {
  const size_t part = PartOf(region);
  return part == part_count_ ? 0 : parts_[part].copies;
}

std::string_view Replication::home() const {
  if (parts_[0].region == kAllMembers) return {};
  return ring_->regions()[parts_[0].region];
}

Replication Replication::Only(size_t part) const {
  Replication only = *this;
  only.parts_ = {parts_[part]};
  only.part_count_ = 1;
  only.copies_ = parts_[part].copies;
  only.local_ = false;
  return only;
}

std::vector<Replication> Replication::Groups() const { return local_ ? ByRegion() : std::vector{*this}; }

std::vector<Replication> Replication::ByRegion() const {
  std::vector<Replication> regions;
  regions.reserve(part_count_);
  for (size_t part = 0; part < part_count_; ++part) regions.push_back(Only(part));
  return regions;
}

KeyHolders Replication::HoldersOf(Token token) const {
  KeyHolders holders;
  for (const Part& part : parts()) {
    const Ring::Lists& lists = ring_->ListsOf(part.region);
    for (const MemberIndex member : lists.Row(lists.ArcOf(token)).first(part.copies))
      holders.members_[holders.size_++] = member;
  }
  return holders;
}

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
    const KeyHolders holders = HoldersOf(ring_->ArcEnd(arc));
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

std::vector<Share> Replication::Shares() const {
  if (ring_->regions().size() == 1) return SharesOf(*ring_, copies_);
  std::vector<Share> shares(ring_->members().size());
  for (size_t arc = 0; arc < ring_->arc_count(); ++arc) {
    const TokenRange range{ring_->ArcBegin(arc), ring_->ArcEnd(arc)};
    for (const std::string& region : ring_->regions())
      shares[ring_->PreferencesIn(region, range.end).front()].owned += range.width();
    for (const MemberIndex member : HoldersOf(range.end)) shares[member].replicated += range.width();
  }
  return shares;
}

size_t Replication::CountAmong(std::span<const NodeId> some) const {
  if (ring_->regions().size() == 1) return some.size();
  return static_cast<size_t>(std::ranges::count_if(
      some, [&](NodeId node) { return ring_->IndexOf(node) >= 0 && CopiesIn(ring_->RegionOf(node)) > 0; }));
}

size_t Replication::GroupsWithQuorum(Need need, std::span<const NodeId> some) const {
  const auto one_if_met = [&](const Replication& group) -> size_t {
    return group.CountAmong(some) >= group.QuorumSize(need) ? 1 : 0;
  };
  if (!local_) return one_if_met(*this);
  size_t groups = 0;
  for (size_t part = 0; part < part_count_; ++part) groups += one_if_met(Only(part));
  return groups;
}

bool Replication::IsQuorumOfSomeGroup(Need need, std::span<const NodeId> some) const {
  return GroupsWithQuorum(need, some) > 0;
}

bool Replication::IsQuorumOfEveryGroup(Need need, std::span<const NodeId> some) const {
  return GroupsWithQuorum(need, some) == (local_ ? part_count_ : size_t{1});
}

size_t Replication::QuorumSize(Need need) const {
  const ReplicaCount count = need == Need::kRead ? r_ : need == Need::kWrite ? w_ : ReplicaCount{};
  const int smallest = local_ ? std::ranges::min(parts(), {}, &Part::copies).copies : copies_;
  return static_cast<size_t>(std::max<int64_t>(AnswersNeeded(count, smallest), 1));
}

size_t Replication::MeetingEvery(Need need) const {
  return copies() + 1 - std::min(QuorumSize(need), copies() + 1);
}

Positions Replication::WithoutQuorum(Need need, const std::vector<bool>& counts) const {
  const std::vector<Replication> groups = Groups();
  const auto is_counted = [&](MemberIndex member) -> bool { return counts[member]; };
  Positions without = 0;
  for (size_t arc = 0; arc < ring_->arc_count(); ++arc) {
    const TokenRange range{ring_->ArcBegin(arc), ring_->ArcEnd(arc)};
    const auto lacks = [&](const Replication& group) {
      return std::cmp_less(std::ranges::count_if(group.HoldersOf(range.end), is_counted),
                           group.QuorumSize(need));
    };
    if (std::ranges::any_of(groups, lacks)) without += range.width();
  }
  return without;
}

std::vector<Positions> Replication::CopiesLeft(const std::vector<bool>& counts) const {
  std::vector<Positions> widths(copies() + 1);
  for (size_t arc = 0; arc < ring_->arc_count(); ++arc) {
    size_t left = 0;
    for (const MemberIndex member : HoldersOf(ring_->ArcEnd(arc))) left += counts[member] ? 1 : 0;
    widths[left] += TokenRange{ring_->ArcBegin(arc), ring_->ArcEnd(arc)}.width();
  }
  return widths;
}

}  // namespace gyre
