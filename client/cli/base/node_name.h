// How people refer to a node: by its name, its id, the beginning of its id, or its address.
#pragma once

#include <absl/status/statusor.h>
#include <map>
#include <string>
#include <vector>

#include "gyre/admin.h"

namespace gyre::cli {

// For the help of each command that takes a node.
inline constexpr char kNodeHelp[] =
    "A NODE is a name, an id, the beginning of an id, or an address HOST:PORT. It must fit only one node. "
    "gyre cluster status lists them.";

// A new machine often has the name or address of the one that it replaces. The role tells them apart.
enum class NodeRole : uint8_t { kAny, kMember, kNewcomer };

// The id of the node whose name or address is `word`. Any other word is returned as it is, because it may
// begin an id. So are 8 or more digits of a known id, whatever the nodes are called. INVALID_ARGUMENT if the
// word could mean several nodes, is an address that no node has, or is not UTF-8.
absl::StatusOr<std::string> IdOrPrefixOf(const ClusterInfo& info, const std::string& word,
                                         NodeRole role = NodeRole::kAny);
// The one of `info.nodes` that `word` means. INVALID_ARGUMENT unless there is exactly one.
absl::StatusOr<NodeStatus> NodeMeant(const ClusterInfo& info, const std::string& word);
// Likewise the id of a member.
absl::StatusOr<std::string> MemberOf(const ClusterInfo& info, const std::string& word);
// For commands that also take a node that has left.
ClusterInfo WithLeaversAsNodes(ClusterInfo info);
// For completion: each node's id, and each name that fits only one node.
std::vector<std::string> WordsForNodes(const ClusterInfo& info);

// Puts node-2 before node-10. Nodes with equal names keep their order.
void SortByName(std::vector<NodeStatus>& nodes);

// What to call the nodes of a cluster, leavers included. Each method takes a whole id, known or not.
class NodeLabels {
 public:
  NodeLabels() = default;
  // `whole_ids`: never shorten an id, as with --wide.
  explicit NodeLabels(const ClusterInfo& info, bool whole_ids = false);

  // For the column NODE: "node-1", or "-" if it has no name.
  std::string Name(const std::string& id) const;
  // For the column ID: the first 8 digits, or all if another node's id begins with them, too.
  std::string ShortId(const std::string& id) const;
  // For a command to copy: the name if that can only mean this node, else the short id.
  std::string Argument(const std::string& id) const;
  // For a sentence, or a table without the column ID: "node-1". If the name could mean another node, too,
  // "node-1 (a616ad25)". Without a name, "a616ad25".
  std::string Label(const std::string& id) const;

  // Like InCommand, because a sentence may hold a command. "node node-1" becomes "node-1".
  std::string InText(const std::string& text) const;
  // `command` with the Argument in place of each known node's id.
  std::string InCommand(const std::string& command) const;

  bool empty() const { return names_.empty(); }

 private:
  bool FitsAnother(const std::string& word, const std::string& id) const;

  std::map<std::string, std::string> names_;  // by id
  bool whole_ids_ = false;
};

// The members that commands ask and wait for.
inline bool IsRemainingMember(const NodeStatus& node) { return node.member && !node.given_up; }
// Whether the member or leaver of that id was given up.
bool IsGivenUp(const ClusterInfo& info, const std::string& id);

// Whether a name is an address.
inline bool IsAddress(const std::string& name) { return name.contains(':'); }

}  // namespace gyre::cli
