// Finds the node that a word means, and the word that means a node.
#include "client/cli/base/node_name.h"

#include <absl/strings/str_cat.h>
#include <absl/strings/str_replace.h>
#include <algorithm>
#include <cstring>

#include "client/cli/base/text.h"
#include "ring/node_names.h"

namespace gyre::cli {
namespace {

constexpr size_t kShortIdDigits = 8;

using SomeNodes = std::vector<const NodeStatus*>;

SomeNodes NodesWhere(const ClusterInfo& info, const auto& fits) {
  SomeNodes found;
  for (const NodeStatus& node : info.nodes) {
    if (fits(node)) found.push_back(&node);
  }
  return found;
}

absl::Status SeveralFit(std::string problem, const SomeNodes& nodes) {
  constexpr size_t kListedMax = 4;
  for (size_t i = 0; i < std::min(nodes.size(), kListedMax); ++i) {
    const NodeStatus& node = *nodes[i];
    absl::StrAppend(&problem, i == 0 ? ": " : ", ", node.id, " (", node.state,
                    node.address.empty() ? "" : " at ", node.address, node.member ? ")" : ", not a member)");
  }
  if (nodes.size() > kListedMax) absl::StrAppend(&problem, " and ", nodes.size() - kListedMax, " more");
  return absl::InvalidArgumentError(problem + ". Specify the node by its id");
}

absl::StatusOr<NodeStatus> OnlyNode(const ClusterInfo& info, const std::string& word, bool members_only) {
  const auto beginning = IdOrPrefixOf(info, word);
  if (!beginning.ok()) return beginning.status();
  const SomeNodes found = NodesWhere(info, [&](const NodeStatus& node) {
    return (node.member || !members_only) && node.id.starts_with(*beginning);
  });
  if (found.size() == 1) return *found.front();
  const std::string kind = members_only ? "member" : "node";
  if (!found.empty()) return SeveralFit("several " + kind + "s' ids begin with \"" + word + "\"", found);
  return absl::InvalidArgumentError("no " + kind + " has the name, id or address \"" + word +
                                    "\": see gyre cluster status");
}

}  // namespace

absl::StatusOr<std::string> IdOrPrefixOf(const ClusterInfo& info, const std::string& word, NodeRole role) {
  // A node cannot parse a request with such a name, and its answer would be that of an older version.
  if (!IsUtf8(word))
    return absl::InvalidArgumentError(
        "the name of a node is not UTF-8: gyre cluster status lists ids and addresses");
  if (word.empty()) return word;
  SomeNodes found =
      NodesWhere(info, [&](const NodeStatus& node) { return node.name == word || node.address == word; });
  if (found.empty()) {
    if (!IsAddress(word)) return word;
    return absl::InvalidArgumentError("there is no node at " + word + ": see gyre cluster status");
  }
  const auto has_other_role = [&](const NodeStatus* node) {
    return role == (node->member ? NodeRole::kNewcomer : NodeRole::kMember);
  };
  if (!std::ranges::all_of(found, has_other_role)) std::erase_if(found, has_other_role);

  // "db1" may be one node's name, and by chance the beginning of another's id.
  const auto begins_id = [&](const NodeStatus& node) { return node.id.starts_with(word); };
  for (const NodeStatus* node : NodesWhere(info, begins_id)) {
    if (word.size() >= kShortIdDigits) return word;
    if (std::ranges::count(found, node) == 0) found.push_back(node);
  }
  if (found.size() == 1) return found.front()->id;
  return SeveralFit("\"" + word + "\" matches several nodes", found);
}

absl::StatusOr<NodeStatus> NodeMeant(const ClusterInfo& info, const std::string& word) {
  return OnlyNode(info, word, /*members_only=*/false);
}

absl::StatusOr<std::string> MemberOf(const ClusterInfo& info, const std::string& word) {
  const absl::StatusOr<NodeStatus> node = OnlyNode(info, word, /*members_only=*/true);
  if (!node.ok()) return node.status();
  return node->id;
}

ClusterInfo WithLeaversAsNodes(ClusterInfo info) {
  for (const Leaver& leaver : info.leavers) {
    if (std::ranges::count(info.nodes, leaver.node.id, &NodeStatus::id) == 0)
      info.nodes.push_back(leaver.node);
  }
  return info;
}

std::vector<std::string> WordsForNodes(const ClusterInfo& info) {
  const NodeLabels labels(info, /*whole_ids=*/true);
  std::vector<std::string> words;
  for (const NodeStatus& node : info.nodes) {
    words.push_back(node.id);
    if (labels.Argument(node.id) != node.id) words.push_back(node.name);
  }
  return words;
}

void SortByName(std::vector<NodeStatus>& nodes) {
  std::ranges::stable_sort(nodes, [](const NodeStatus& a, const NodeStatus& b) {
    return strverscmp(a.name.c_str(), b.name.c_str()) < 0;
  });
}

NodeLabels::NodeLabels(const ClusterInfo& info, bool whole_ids) : whole_ids_(whole_ids) {
  // Names end up in commands that people paste, so they are checked again here.
  const auto add = [&](const NodeStatus& node) {
    names_.emplace(node.id, IsNodeName(node.name) ? node.name : "");
  };
  for (const NodeStatus& node : info.nodes) add(node);
  for (const Leaver& leaver : info.leavers) add(leaver.node);
}

std::string NodeLabels::Name(const std::string& id) const {
  const auto found = names_.find(id);
  return found == names_.end() || found->second.empty() ? "-" : found->second;
}

bool NodeLabels::FitsAnother(const std::string& word, const std::string& id) const {
  return std::ranges::any_of(names_, [&](const auto& other) {
    return other.first != id && (other.second == word || other.first.starts_with(word));
  });
}

std::string NodeLabels::ShortId(const std::string& id) const {
  const std::string beginning = id.substr(0, kShortIdDigits);
  return whole_ids_ || FitsAnother(beginning, id) ? id : beginning;
}

std::string NodeLabels::Argument(const std::string& id) const {
  const std::string name = Name(id);
  return name == "-" || FitsAnother(name, id) ? ShortId(id) : name;
}

std::string NodeLabels::Label(const std::string& id) const {
  const std::string name = Name(id);
  if (name == "-") return ShortId(id);
  return FitsAnother(name, id) ? name + " (" + ShortId(id) + ")" : name;
}

std::string NodeLabels::InText(const std::string& text) const {
  std::string spaced = " " + text;
  for (const auto& [id, name] : names_) {
    if (name.starts_with("node") && text.contains(id) && !FitsAnother(name, id))
      absl::StrReplaceAll({{" node " + id, " " + id}, {" Node " + id, " " + id}}, &spaced);
  }
  return InCommand(spaced.substr(1));
}

std::string NodeLabels::InCommand(const std::string& command) const {
  return ReplaceNodeIds(command,
                        [&](const std::string& id) { return names_.contains(id) ? Argument(id) : id; });
}

bool IsGivenUp(const ClusterInfo& info, const std::string& id) {
  const auto is = [&](const NodeStatus& node) { return node.id == id && node.given_up; };
  return std::ranges::any_of(info.nodes, is) || std::ranges::any_of(info.leavers, is, &Leaver::node);
}

}  // namespace gyre::cli
