// Counts the fit replicas that each key would keep.
#include "ring/stop_rule.h"

#include <algorithm>
#include <utility>

namespace gyre {
namespace {

// A node outside the ring joins or leaves. With regions it is judged by the layout that has it.
bool BelongsToGroup(const Replication& group, NodeId node) {
  const Ring& ring = group.ring();
  return ring.IndexOf(node) < 0 ? ring.regions().size() <= 1 : group.CopiesIn(ring.RegionOf(node)) > 0;
}

// Empty if the member counts. Its links with other groups do not matter, nor do the hints that wait there.
std::string UnfitInGroup(NodeId node, const Replication& group, const std::set<NodeId>& stopping,
                         const ClusterFitness& fitness) {
  const auto own = fitness.find(node);
  if (own == fitness.end()) return "is down";
  if (!own->second.unfit.empty()) return own->second.unfit;
  for (const NodeId other : own->second.cut_from) {
    if (!stopping.contains(other) && BelongsToGroup(group, other))
      return "has no link with node " + ToString(other);
  }
  uint64_t lacked = 0;
  for (const auto& [holder, said] : fitness) {
    const auto hints = said.hints_for.find(node);
    if (hints != said.hints_for.end() && BelongsToGroup(group, holder)) lacked += hints->second;
  }
  return lacked == 0 ? "" : "lacks " + std::to_string(lacked) + " hints that others hold for it";
}

// All keys of the group are judged, because a member may be the fallback of keys that it does not replicate.
std::string ShortfallOf(const Replication& group, const std::set<NodeId>& stopping,
                        const ClusterFitness& fitness, const std::string& replicas) {
  constexpr size_t kNamedMax = 8;
  std::vector<bool> stays;
  std::string reasons;
  size_t unfit_members = 0;
  for (const Member& member : group.ring().members()) {
    const bool candidate = !stopping.contains(member.id) && BelongsToGroup(group, member.id);
    const std::string unfit = candidate ? UnfitInGroup(member.id, group, stopping, fitness) : "";
    stays.push_back(candidate && unfit.empty());
    if (!unfit.empty() && ++unfit_members <= kNamedMax)
      reasons += "; node " + ToString(member.id) + " " + unfit;
  }
  if (unfit_members > kNamedMax)
    reasons += "; " + std::to_string(unfit_members - kNamedMax) + " more are unfit";
  const size_t needed =
      std::max(group.QuorumSize(Replication::Need::kRead), group.QuorumSize(Replication::Need::kWrite));
  const std::vector<Positions> left = group.CopiesLeft(stays);
  const auto fewest = std::ranges::find_if(left, [](Positions width) { return width != 0; }) - left.begin();
  if (std::cmp_greater_equal(fewest, needed)) return "";
  return " needs " + std::to_string(needed) + " of its " + std::to_string(group.copies()) + " " + replicas +
         ", and some keys would have " + std::to_string(fewest) + reasons;
}

std::string FirstShortfallOf(const Replication& replication, const std::set<NodeId>& stopping,
                             const ClusterFitness& fitness, std::string_view replicas) {
  for (const Replication& group : replication.Groups()) {
    if (std::ranges::none_of(stopping, [&](NodeId node) { return BelongsToGroup(group, node); })) continue;
    std::string named(replicas);
    if (replication.has_several_groups()) named.append(" in ").append(group.home());
    if (std::string shortfall = ShortfallOf(group, stopping, fitness, named); !shortfall.empty())
      return shortfall;
  }
  return "";
}

}  // namespace

std::vector<std::string> ObstaclesToStop(const std::set<NodeId>& stopping,
                                         const std::vector<PlacedKeyspace>& keyspaces,
                                         const ClusterFitness& fitness, std::string_view replicas) {
  using Judged = std::pair<Replication, std::string>;
  std::vector<Judged> judged;  // Most keyspaces share a policy, and each verdict walks the whole ring.
  std::vector<std::string> why;
  for (const auto& [name, replication] : keyspaces) {
    auto same = std::ranges::find(judged, replication, &Judged::first);
    if (same == judged.end())
      same = judged.emplace(same, replication, FirstShortfallOf(replication, stopping, fitness, replicas));
    if (!same->second.empty()) why.push_back("keyspace \"" + name + "\"" + same->second);
  }
  return why;
}

}  // namespace gyre
