// From a status to the verdict on a restart.
#include "client/cli/cluster/automation/restart_check.h"

#include <CLI/CLI.hpp>
#include <absl/strings/str_join.h>
#include <algorithm>
#include <utility>

#include "client/cli/base/options.h"
#include "client/cli/cluster/leavers.h"
#include "client/sdk/admin/cluster_ring.h"
#include "ring/stop_rule.h"

namespace gyre::cli {
namespace {

using NodeIds = std::set<std::string>;

NodeId RingIdOf(const std::string& text) {
  NodeId id;
  return ParseNodeId(text, id) ? id : NodeId{};
}

std::string Unfit(const NodeStatus& node) {
  if (node.given_up) return kUnfitGivenUp;
  if (node.state != "up") return "is " + node.state;
  if (std::string unfit = UnfitByFacts(node); !unfit.empty()) return unfit;
  return node.step == "none" ? kUnfitWithoutAck : "";
}

ClusterFitness FitnessByStatus(const ClusterInfo& info) {
  ClusterFitness fitness;
  for (const NodeStatus& node : info.nodes) {
    MemberFitness& member = fitness[RingIdOf(node.id)];
    member.unfit = Unfit(node);
    if (node.given_up) continue;  // Its hints never arrive.
    for (const std::string& other : node.cut_from) member.cut_from.push_back(RingIdOf(other));
    for (const auto& [other, hints] : node.hints_for) member.hints_for[RingIdOf(other)] = hints;
  }
  return fitness;
}

// Without regions, a node may report only the old N.
KeyspaceInfo AsPlacedBefore(KeyspaceInfo keyspace, const ClusterInfo& info) {
  const auto old = std::ranges::find(info.other_keyspaces, keyspace.name, &KeyspaceInfo::name);
  if (old != info.other_keyspaces.end()) return *old;
  if (info.other_n.contains(keyspace.name)) keyspace.n = info.other_n.at(keyspace.name);
  return keyspace;
}

// Nothing when the nodes may go; else why not, a sentence each. `old`: by the layout that data moves from.
absl::StatusOr<std::vector<std::string>> ObstaclesInLayout(const ClusterInfo& info, const NodeIds& ids,
                                                           bool old) {
  const auto ring = old ? RingOf({.nodes = info.other_ring}) : RingOf(info);
  if (!ring.ok()) return ring.status();
  std::set<NodeId> stopping;
  for (const std::string& id : ids) stopping.insert(RingIdOf(id));
  std::vector<PlacedKeyspace> keyspaces;
  keyspaces.reserve(info.keyspaces.size());
  for (const KeyspaceInfo& keyspace : info.keyspaces)
    keyspaces.push_back(
        {keyspace.name, ReplicationOf(*ring, old ? AsPlacedBefore(keyspace, info) : keyspace)});
  const char* const replicas = info.active_layouts <= 1 ? "replicas" : old ? "old replicas" : "new replicas";
  return ObstaclesToStop(stopping, keyspaces, FitnessByStatus(info), replicas);
}

absl::StatusOr<std::vector<std::string>> Obstacles(const ClusterInfo& info, const NodeIds& ids) {
  auto why = ObstaclesInLayout(info, ids, /*old=*/false);
  if (!why.ok() || !why->empty() || info.active_layouts <= 1) return why;
  if (!info.other_ring.empty()) return ObstaclesInLayout(info, ids, /*old=*/true);
  // The rebalance has ended while the node assembled its status.
  why->push_back("data moves, and the status does not say from where; ask again");
  return why;
}

// Whether the nodes could not be restarted even if all members that can return were well, and no data moved.
bool IsBarred(ClusterInfo info, const NodeIds& ids, bool given_up_return) {
  for (NodeStatus& node : info.nodes) {
    node = {.id = node.id,
            .zone = node.zone,
            .weight = node.weight,
            .state = "up",
            .member = node.member,
            .tokens = node.tokens,
            .given_up = node.given_up && !given_up_return,
            .region = node.region};
  }
  const auto obstacles = ObstaclesInLayout(info, ids, /*old=*/false);
  return obstacles.ok() && !obstacles->empty();
}

// Empty while waiting may help.
std::string ChoiceLeft(const ClusterInfo& info, const NodeIds& ids) {
  if (!IsBarred(info, ids, /*given_up_return=*/false)) return "";
  if (!IsBarred(info, ids, /*given_up_return=*/true))
    return "waiting does not help: gyre cluster status names the plan that replaces given-up nodes";
  const auto barred_alone = [&](const std::string& id) {
    return IsBarred(info, {id}, /*given_up_return=*/true);
  };
  if (std::ranges::none_of(ids, barred_alone))
    return "waiting does not help, because these nodes share keys: restart fewer at once";
  return "waiting does not help, because such a keyspace needs all its replicas: give it more replicas or a "
         "lower r and w, or accept with --except KEYSPACE that its requests may fail during the restart";
}

// A stop hook may name a keyspace that was dropped since. An error would let its node stop out of turn.
absl::Status LeaveOut(const RestartQuestion& asked, ClusterInfo& info) {
  const std::vector<std::string>& keyspaces = asked.except;
  for (const std::string& name : keyspaces) {
    if (!asked.self && std::ranges::count(info.keyspaces, name, &KeyspaceInfo::name) == 0)
      return absl::InvalidArgumentError("--except: there is no keyspace \"" + name +
                                        "\": see gyre keyspace list");
  }
  std::erase_if(info.keyspaces,
                [&](const KeyspaceInfo& each) { return std::ranges::count(keyspaces, each.name) > 0; });
  return absl::OkStatus();
}

absl::StatusOr<NodeIds> NodesMeant(const ClusterInfo& info, const RestartQuestion& asked) {
  if (asked.self) return NodeIds{info.answered_by};
  NodeIds ids;
  for (const std::string& name : asked.nodes) {
    const auto member = MemberOf(info, name);
    if (!member.ok()) return member.status();
    ids.insert(*member);
  }
  for (const NodeStatus& node : info.nodes) {
    if (IsRemainingMember(node) && node.zone == asked.zone) ids.insert(node.id);
  }
  if (!ids.empty()) return ids;
  return absl::InvalidArgumentError("--zone: no member is in the zone \"" + asked.zone.value_or("") +
                                    "\": see gyre cluster status");
}

}  // namespace

std::string RestartVerdict::who() const {
  return (ids.size() == 1 ? "node " : "nodes ") + absl::StrJoin(ids, ", ");
}

void AddRestartOptions(CLI::App& command, RestartQuestion& asked) {
  CLI::Option* const nodes =
      command.add_option("NODE", asked.nodes, "The nodes that would stop together")->transform(NodeName());
  command.add_option("--zone", asked.zone, "Use all members of this zone, instead of naming the nodes")
      ->type_name("ZONE")
      ->excludes(nodes);
  command.add_flag("--wait", asked.wait,
                   "Wait until the nodes can restart safely; fail if waiting cannot help");
  command
      .add_option("--except", asked.except,
                  "Report the nodes as safe to restart even if this keyspace would lose its quorum")
      ->type_name("KEYSPACE")
      ->allow_extra_args(false);
}

absl::StatusOr<RestartVerdict> JudgeRestart(ClusterInfo info, const RestartQuestion& asked) {
  const auto ids = NodesMeant(info, asked);
  if (!ids.ok()) return ids.status();
  RestartVerdict verdict = {*ids};
  if (std::ranges::none_of(info.nodes,
                           [&](const NodeStatus& node) { return node.member && ids->contains(node.id); })) {
    for (const Leaver& leaver : info.leavers) {
      if (ids->contains(leaver.node.id) && !leaver.handed_over) verdict.why_not.push_back(LeaverText(leaver));
    }
    return verdict;
  }
  if (absl::Status status = LeaveOut(asked, info); !status.ok()) return status;
  auto obstacles = Obstacles(info, *ids);
  if (!obstacles.ok()) return obstacles.status();
  verdict.why_not = *std::move(obstacles);
  if (!verdict.why_not.empty()) verdict.choice = ChoiceLeft(info, *ids);
  return verdict;
}

Json RestartAnswer(const RestartQuestion& asked, const RestartVerdict& verdict) {
  const bool one = verdict.ids.size() == 1 && (asked.nodes.size() == 1 || asked.self);
  Json answer = one ? Json{{"node", *verdict.ids.begin()}} : Json{{"nodes", verdict.ids}};
  answer["can_restart"] = verdict.why_not.empty();
  answer["why_not"] = verdict.why_not;
  if (!verdict.choice.empty()) answer["choice"] = verdict.choice;
  return answer;
}

void RefuseRestart(Session& session, const RestartQuestion& asked, RestartVerdict verdict) {
  if (session.json) {
    session.exit_code = kOtherFailure;
    return session.Print(RestartAnswer(asked, verdict));
  }
  if (!verdict.choice.empty()) verdict.why_not.push_back(verdict.choice);
  session.Fail(kOtherFailure, "FAILED_PRECONDITION",
               verdict.who() + " should not be restarted now: " + absl::StrJoin(verdict.why_not, "; "));
}

}  // namespace gyre::cli
