// Finds the node that each declared word means, and the members that no word means.
#include "client/cli/cluster/automation/declaration.h"

#include <algorithm>
#include <set>

#include "client/cli/base/node_name.h"
#include "ring/regions.h"

namespace gyre::cli {
namespace {

// A short word such as "db4" may be a node that has yet to start, so it is never taken for an id.
bool IsDeclaredAs(const NodeStatus& node, const std::string& word) {
  return node.name == word || node.address == word || (word.size() >= 8 && node.id.starts_with(word));
}

class DeclarationMatch {
 public:
  DeclarationMatch(const Declaration& declared, const ClusterInfo& info) : declared_(declared), info_(info) {}

  absl::StatusOr<MemberDifference> Run() {
    for (const std::string& word : declared_.nodes) {
      if (absl::Status status = Match(word); !status.ok()) return status;
    }
    // A word that fits no node yet may be a member's, mistyped.
    if (!found_.blocked.empty()) return found_;
    for (const NodeStatus& node : info_.nodes) {
      if (!IsInRing(node) || !IsInScope(node) || meant_.contains(node.id)) continue;
      found_.changes.remove.push_back(node.id);
      if (node.state == "up" || node.given_up) continue;
      Block("node " + node.id + " is to be removed, but is down and may hold the only copy of some writes. " +
            "Start it, or accept that loss with gyre cluster give-up " + node.id);
    }
    if (absl::Status status = CheckCopies(); !status.ok()) return status;
    CheckSurvivors();
    return found_;
  }

 private:
  // A member that the current rebalance removes has no tokens.
  static bool IsInRing(const NodeStatus& node) { return node.member && !node.tokens.empty(); }
  bool IsInScope(const NodeStatus& node) const {
    return !declared_.region || *declared_.region == RegionOrDefault(node.region);
  }
  void Block(const std::string& why) {
    if (found_.blocked.empty()) found_.blocked = why;
  }

  absl::Status Match(const std::string& word) {
    // No node can ever fit such a word, so waiting for it would not help.
    if (word.find_first_of(", \t\r\n") != std::string::npos) {
      return absl::InvalidArgumentError(
          "\"" + word + "\" contains a comma or white space: pass each node as a separate argument");
    }
    std::vector<const NodeStatus*> members;
    std::vector<const NodeStatus*> fresh;
    for (const NodeStatus& node : info_.nodes) {
      if (!IsDeclaredAs(node, word) || !IsInScope(node)) continue;
      if (node.member ? !IsInRing(node) : node.state != "up") continue;
      (node.member ? members : fresh).push_back(&node);
      if (!meant_.insert(node.id).second)
        return absl::InvalidArgumentError("node " + node.id + " is listed twice, again as \"" + word + "\"");
    }
    const std::string several =
        "\"" + word + "\" matches several nodes: use addresses or ids from gyre cluster status";
    if (members.size() > 1) return absl::InvalidArgumentError(several);
    const NodeStatus* const member = members.empty() ? nullptr : members.front();
    // A process that has just ended still counts as alive for some seconds.
    if (fresh.size() > 1 || (member != nullptr && !fresh.empty() && member->state != "down")) {
      Block(several);
    } else if (member != nullptr && !fresh.empty()) {
      return Replace(word, *member, *fresh.front());
    } else if (!fresh.empty()) {
      found_.changes.add.push_back(fresh.front()->id);
    } else if (member == nullptr || member->given_up) {
      Block(WhyMissing(word));
    } else if (declared_.replace_empty && member->state != "up") {
      Block("\"" + word + "\" is down: start it, with its data or with an empty data directory");
    }
    return absl::OkStatus();
  }

  absl::Status Replace(const std::string& word, const NodeStatus& old, const NodeStatus& by) {
    if (RegionOrDefault(old.region) != RegionOrDefault(by.region))
      return absl::InvalidArgumentError(
          "\"" + word + "\" matches nodes in two regions: check node.region, or give --only-region");
    if (!declared_.replace_empty) {
      return absl::FailedPreconditionError(
          "\"" + word + "\" came back with an empty disk: it was node " + old.id + ", and is now node " +
          by.id +
          ". Start it on its old disk or, if that is gone for good, repeat this with --replace-empty");
    }
    found_.changes.replace.push_back({old.id, by.id});
    if (!old.given_up) found_.to_give_up.push_back(old.id);
    return absl::OkStatus();
  }

  std::string WhyMissing(const std::string& word) const {
    for (const NodeStatus& node : WithLeaversAsNodes(info_).nodes) {
      if (!IsDeclaredAs(node, word)) continue;
      if (!IsInScope(node)) {
        return "\"" + word + "\" is in the region " + std::string(RegionOrDefault(node.region)) +
               ", not in " + *declared_.region + ": check --only-region and node.region";
      }
      if (!node.member && std::ranges::count(info_.nodes, node.id, &NodeStatus::id) > 0) continue;
      return "\"" + word + "\" was removed or given up, and can only join as a new node. When gyre cluster " +
             "status no longer waits for it, start it with an empty data directory";
    }
    return "no running node has the name, address or id \"" + word +
           "\": start it with this cluster's seeds, or write it as gyre cluster status does";
  }

  // Somebody who takes the command for "add" would otherwise shrink the cluster to that one node.
  absl::Status CheckCopies() const {
    const auto before = static_cast<size_t>(std::ranges::count_if(info_.nodes, IsInRing));
    const size_t after = before + found_.changes.add.size() - found_.changes.remove.size();
    for (const KeyspaceInfo& keyspace : info_.keyspaces) {
      if (declared_.allow_fewer_copies || after >= before || after >= keyspace.n) continue;
      return absl::InvalidArgumentError(
          "keyspace \"" + keyspace.name + "\" wants " + std::to_string(keyspace.n) +
          " copies, and would keep " + std::to_string(after) +
          ". List all nodes that should be members, or " +
          (keyspace.copies.empty() ? "give --allow-fewer-copies"
                                   : "first lower them with gyre cluster plan --copies"));
    }
    return absl::OkStatus();
  }

  // Giving up cannot be undone, and the old disk may only be detached. It might yet be needed if the other
  // copy of a write lies on a member that is down or damaged.
  void CheckSurvivors() {
    if (found_.to_give_up.empty()) return;
    for (const NodeStatus& node : info_.nodes) {
      if (!IsRemainingMember(node) || std::ranges::count(found_.to_give_up, node.id) > 0) continue;
      if (node.state == "up" && !node.damaged) continue;
      Block("node " + found_.to_give_up.front() + " is not replaced while node " + node.id +
            " is down or damaged, because both may hold the only copies of a write: see gyre cluster status");
    }
  }

  const Declaration& declared_;
  const ClusterInfo& info_;
  std::set<std::string> meant_;
  MemberDifference found_;
};

}  // namespace

absl::StatusOr<MemberDifference> DifferenceTo(const Declaration& declared, const ClusterInfo& info) {
  return DeclarationMatch(declared, info).Run();
}

}  // namespace gyre::cli
