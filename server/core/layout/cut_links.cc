// Sentences about cut links.
#include "server/core/layout/cut_links.h"

#include <algorithm>
#include <set>
#include <string>
#include <utility>

#include "ring/features.h"
#include "server/core/layout/layout_line.h"

namespace gyre {
namespace {

bool RunsTooOld(const ClusterStatistics& statistics, NodeId node) {
  return IsAlive(statistics, node) && Predates(feature::kServing, statistics.at(node).version);
}

}  // namespace

std::optional<Advice> ToUpgrade(std::vector<NodeId> nodes, const ClusterStatistics& statistics) {
  std::erase_if(nodes, [&](NodeId node) { return !RunsTooOld(statistics, node); });
  if (nodes.empty()) return std::nullopt;
  return Advice{
      Advice::Kind::kUpgrade, nodes,
      "There is no link with " + NodeNames(nodes) + ", because only neighbouring releases serve together. " +
          "Do not give up a node that runs: upgrade it to " + FirstVersionAt(feature::kServing.since) + ".",
      "gyre cluster status"};
}

absl::Status CheckNoneIsTooOld(const std::vector<NodeId>& nodes, const ClusterStatistics& statistics) {
  for (const NodeId node : nodes) {
    if (RunsTooOld(statistics, node))
      return absl::FailedPreconditionError(
          WhyHeldBack(feature::kServing, NodeName(node), statistics.at(node).version));
  }
  return absl::OkStatus();
}

std::optional<Advice> ToRestoreLinks(const ClusterStatistics& statistics) {
  constexpr size_t kNamedMax = 8;
  std::set<std::pair<NodeId, NodeId>> links;
  for (const auto& [node, said] : statistics) {
    for (const NodeId other : said.cut_from) {
      if (RunsTooOld(statistics, node) || RunsTooOld(statistics, other)) continue;
      if (IsAlive(statistics, node) && IsAlive(statistics, other)) links.emplace(std::minmax(node, other));
    }
  }
  if (links.empty()) return std::nullopt;
  std::set<NodeId> ends;
  std::string problem = "There is no link";
  size_t count = 0;
  for (const auto& [one, other] : links) {
    ends.insert({one, other});
    if (++count > kNamedMax) continue;
    problem += (count == 1 ? " between " : ", nor between ") + NodeName(one) + " and " + NodeName(other);
  }
  if (count > kNamedMax) problem += ", and more links are cut";
  problem +=
      ". These nodes run, so do not give them up. Each must be able to connect to the other's peer address: "
      "check firewalls, routes and certificates, and then look again.";
  return Advice{Advice::Kind::kRestoreLink, {ends.begin(), ends.end()}, problem, "gyre cluster status"};
}

absl::Status CheckNoneIsCutOff(const std::vector<NodeId>& nodes, const ClusterStatistics& statistics) {
  if (absl::Status status = CheckNoneIsTooOld(nodes, statistics); !status.ok()) return status;
  for (const NodeId node : nodes) {
    if (IsUp(statistics, node) || !IsAlive(statistics, node)) continue;
    return absl::FailedPreconditionError(
        NodeName(node) +
        " runs, and is not lost. Its link with the node that was asked is cut, or its disk stalls: gyre "
        "cluster status says which. Fix that, or stop the node for good, and try again");
  }
  return absl::OkStatus();
}

}  // namespace gyre
