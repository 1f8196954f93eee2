// Compares two layouts for the log.
#include "server/core/membership/agreement/layout_news.h"

#include <algorithm>
#include <iterator>
#include <vector>

#include "server/core/layout/plan.h"

namespace gyre {
namespace {

std::string LayoutName(const View& view) {
  return "epoch " + std::to_string(view.layout.epoch) + ", digest " + ToString(Token{view.digest});
}

std::string Quantity(size_t count, const std::string& noun) {
  return std::to_string(count) + " " + noun + (count == 1 ? "" : "s");
}

std::vector<NodeId> SortedMemberIds(const Layout& layout) {
  std::vector<NodeId> ids;
  ids.reserve(layout.members.size());
  for (const Member& member : layout.members) ids.push_back(member.id);
  return ids;
}

// " LABEL: node A.", for those of `nodes` that are not in `except`. Empty if there are none. Both are sorted.
std::string ListDifference(const std::string& label, const std::vector<NodeId>& nodes,
                           const std::vector<NodeId>& except) {
  std::vector<NodeId> rest;
  std::ranges::set_difference(nodes, except, std::back_inserter(rest));
  return rest.empty() ? "" : " " + label + ": " + NodeNames(rest) + ".";
}

std::string DescribeChanges(const Layout& before, const Layout& after) {
  const std::vector<NodeId> old_ids = SortedMemberIds(before);
  const std::vector<NodeId> new_ids = SortedMemberIds(after);
  std::string changes = ListDifference("Added", new_ids, old_ids);
  changes += ListDifference("Removed", old_ids, new_ids);
  changes += ListDifference("Declared dead", after.given_up, before.given_up);
  if (old_ids == new_ids && before.members != after.members)
    changes += " The members' placement has changed.";
  if (before.keyspaces != after.keyspaces) changes += " The keyspaces have changed.";
  if (!changes.empty() || after.epoch != before.epoch + 1) return changes;
  return " It only renews the list of voters, which the cluster does automatically.";
}

}  // namespace

std::string DescribeActivation(const View* before, const View& after, NodeId self) {
  const Layout& layout = after.layout;
  return "A layout of cluster " + ToString(Token{layout.cluster_id}) + " is active: " + LayoutName(after) +
         ", " + Quantity(layout.members.size(), "member") + ", " +
         Quantity(layout.keyspaces.size(), "keyspace") +
         (after.ring.IndexOf(self) >= 0 ? "." : "; this node is not among the members.") +
         (before == nullptr ? ListDifference("Declared dead", layout.given_up, {})
                            : DescribeChanges(before->layout, layout));
}

}  // namespace gyre
