// Comparing two rings arc by arc.
#include "ring/ring_diff.h"

#include <algorithm>
#include <iterator>
#include <map>
#include <utility>

namespace gyre {
namespace {

std::vector<Token> EndsOf(const Ring& ring) {
  std::vector<Token> ends(ring.arc_count());
  for (size_t arc = 0; arc < ends.size(); ++arc) ends[arc] = ring.ArcEnd(arc);
  return ends;
}

// Those of `nodes` that are not in `others`, in their order.
std::vector<NodeId> Without(const std::vector<NodeId>& nodes, const std::vector<NodeId>& others) {
  std::vector<NodeId> rest;
  std::ranges::copy_if(nodes, std::back_inserter(rest),
                       [&](NodeId node) { return !std::ranges::contains(others, node); });
  return rest;
}

std::vector<Replacement> Pair(const std::vector<NodeId>& before, const std::vector<NodeId>& after) {
  const std::vector<NodeId> leavers = Without(before, after);
  const std::vector<NodeId> newcomers = Without(after, before);
  std::vector<Replacement> replacements(std::max(leavers.size(), newcomers.size()));
  for (size_t i = 0; i < leavers.size(); ++i) replacements[i].leaver = leavers[i];
  for (size_t i = 0; i < newcomers.size(); ++i) replacements[i].newcomer = newcomers[i];
  return replacements;
}

// A newcomer copies from its leaver alone. A node of another region may lack this region's writes.
std::vector<Replacement> PairByRegion(const RingChange& change, const Ring& before, const Ring& after) {
  if (before.regions().size() == 1 && after.regions().size() == 1) return Pair(change.before, change.after);
  std::map<std::string_view, RingChange> regions;
  for (const NodeId node : Without(change.before, change.after))
    regions[RegionOrDefault(before.RegionOf(node))].before.push_back(node);
  for (const NodeId node : Without(change.after, change.before))
    regions[RegionOrDefault(after.RegionOf(node))].after.push_back(node);
  std::vector<Replacement> replacements;
  for (const auto& [region, there] : regions)
    std::ranges::copy(Pair(there.before, there.after), std::back_inserter(replacements));
  return replacements;
}

}  // namespace

std::vector<RingChange> DiffRings(const Replication& before, const Replication& after) {
  // No list changes between two neighbouring ends of either ring.
  std::vector<Token> ends;
  std::ranges::set_union(EndsOf(before.ring()), EndsOf(after.ring()), std::back_inserter(ends));
  std::vector<RingChange> ranges;
  ranges.reserve(ends.size());
  for (size_t i = 0; i < ends.size(); ++i) {
    const Token begin = ends[i == 0 ? ends.size() - 1 : i - 1];
    ranges.push_back({{begin, ends[i]},
                      before.NodesOf(before.HoldersOf(ends[i])),
                      after.NodesOf(after.HoldersOf(ends[i])),
                      {}});
  }
  std::vector<RingChange> changes = MergeNeighbours(
      std::move(ranges),
      [](const RingChange& a, const RingChange& b) { return a.before == b.before && a.after == b.after; });
  if (before.has_several_groups() == after.has_several_groups())
    std::erase_if(changes, [](const RingChange& change) { return change.before == change.after; });
  for (RingChange& change : changes) change.replacements = PairByRegion(change, before.ring(), after.ring());
  return changes;
}

}  // namespace gyre
