// Finds nodes by address.
#include "client/cli/base/node_name.h"

#include <absl/strings/str_cat.h>
#include <algorithm>

#include "client/cli/base/text.h"

namespace gyre::cli {

absl::StatusOr<std::string> IdOfAddress(const ClusterInfo& info, const std::string& name) {
  // A node cannot parse a request with such a name, and its answer would be that of an older version.
  if (!IsUtf8(name))
    return absl::InvalidArgumentError(
        "the name of a node is not UTF-8: gyre cluster status lists ids and addresses");
  if (!IsAddress(name)) return name;
  std::string found;
  for (const NodeStatus& node : info.nodes) {
    if (node.address != name) continue;
    if (!found.empty()) {
      return absl::InvalidArgumentError(absl::StrCat("several nodes have been at ", name, ", among them ",
                                                     found, " and ", node.id, ": name the node by its id"));
    }
    found = node.id;
  }
  if (found.empty())
    return absl::InvalidArgumentError("there is no node at " + name + ": see gyre cluster status");
  return found;
}

absl::StatusOr<std::string> MemberOf(const ClusterInfo& info, const std::string& name) {
  const auto beginning = IdOfAddress(info, name);
  if (!beginning.ok()) return beginning.status();
  std::vector<std::string> found;
  for (const NodeStatus& node : info.nodes) {
    if (node.member && node.id.starts_with(*beginning)) found.push_back(node.id);
  }
  if (found.size() == 1) return found.front();
  return absl::InvalidArgumentError(
      (found.empty() ? "no member's id begins with \"" : "several members' ids begin with \"") + name +
      "\": see gyre cluster status");
}

bool IsGivenUp(const ClusterInfo& info, const std::string& id) {
  const auto is = [&](const NodeStatus& node) { return node.id == id && node.given_up; };
  return std::ranges::any_of(info.nodes, is) || std::ranges::any_of(info.leavers, is, &Leaver::node);
}

}  // namespace gyre::cli
