// cluster can-restart: whether some nodes may stop now, all at once.
//
// They may if every key keeps its read and its write quorum among the other members that are fit. During a
// rebalance that must hold for the old replicas, and for the new ones. Unfit says what keeps a member from
// counting, and ring/replication.h what a quorum is.
#include <CLI/CLI.hpp>
#include <absl/strings/str_join.h>
#include <algorithm>
#include <memory>
#include <set>
#include <unistd.h>
#include <utility>

#include "client/admin/cluster_ring.h"
#include "client/cli/base/help.h"
#include "client/cli/base/node_name.h"
#include "client/cli/base/options.h"
#include "client/cli/base/pause.h"
#include "client/cli/base/session.h"
#include "client/cli/base/text.h"

namespace gyre::cli {
namespace {

constexpr absl::Duration kLookEvery = absl::Milliseconds(500);

using NodeIds = std::set<std::string>;

struct RestartQuestion {
  std::vector<std::string> nodes;  // as they were typed
  std::optional<std::string> zone;
  std::vector<std::string> except;
  bool wait = false;
};

// Why a member cannot stand in for those that are restarted; "" when it can.
std::string Unfit(const NodeStatus& node, const NodeIds& restarted) {
  if (node.given_up)
    return "was given up, and counts as a replica that is down until it is replaced or removed";
  if (node.state != "up") return "is " + node.state;
  for (const std::string& other : node.cut_from) {
    if (!restarted.contains(other)) return "has no link with node " + other;
  }
  if (node.filling) return "fills its store and answers no reads";
  if (node.damaged) return "has a damaged store, and cannot read all its rows";
  if (node.abstains) return "has no vote in linearizable keyspaces";
  if (!node.refuses_writes.empty()) return "refuses writes";
  if (node.step == "none") return "has yet to ack the rebalance";
  if (node.hints_owed > 0)
    return "lacks " + std::to_string(node.hints_owed) + " hints that others hold for it";
  return "";
}

// Nothing when the nodes may go; else why not, a sentence each. `old`: by the layout that data moves from.
absl::StatusOr<std::vector<std::string>> ObstaclesInLayout(const ClusterInfo& info, const NodeIds& ids,
                                                           bool old) {
  std::vector<std::string> why;
  const auto ring = old ? RingOf({.nodes = info.other_ring}) : RingOf(info);
  if (!ring.ok()) return ring.status();
  std::vector<bool> stays(ring->members().size(), true);
  std::string others;
  for (const NodeStatus& node : info.nodes) {
    NodeId parsed;
    if (!node.member || !ParseNodeId(node.id, parsed)) continue;
    const int index = ring->IndexOf(parsed);
    const std::string unfit = Unfit(node, ids);
    if (index < 0 || (!ids.contains(node.id) && unfit.empty())) continue;
    stays[static_cast<size_t>(index)] = false;
    if (!ids.contains(node.id)) others += "; node " + node.id + " " + unfit;
  }
  const char* const replicas = info.active_layouts <= 1 ? " replicas"
                               : old                    ? " old replicas"
                                                        : " new replicas";
  for (KeyspaceInfo keyspace : info.keyspaces) {
    if (old && info.other_n.contains(keyspace.name)) keyspace.n = info.other_n.at(keyspace.name);
    using enum Replication::Need;
    const Replication replication = ReplicationOf(*ring, keyspace);
    const Replication::Need need =
        replication.QuorumSize(kRead) > replication.QuorumSize(kWrite) ? kRead : kWrite;
    if (replication.WithoutQuorum(need, stays) == 0) continue;
    const std::vector<Positions> left = replication.CopiesLeft(stays);
    const auto fewest = std::ranges::find_if(left, [](Positions width) { return width != 0; }) - left.begin();
    why.push_back("keyspace \"" + keyspace.name + "\" needs " + std::to_string(replication.QuorumSize(need)) +
                  " of its " + std::to_string(replication.copies()) + replicas +
                  ", and some keys would have " + std::to_string(fewest) + others);
  }
  return why;
}

absl::StatusOr<std::vector<std::string>> Obstacles(const ClusterInfo& info, const NodeIds& ids) {
  auto why = ObstaclesInLayout(info, ids, /*old=*/false);
  if (!why.ok() || !why->empty() || info.active_layouts <= 1) return why;
  if (!info.other_ring.empty()) return ObstaclesInLayout(info, ids, /*old=*/true);
  why->push_back(
      "data moves, and the asked node does not tell from where: ask one of 0.4.0 or later, or wait for gyre "
      "cluster moves");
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
            .given_up = node.given_up && !given_up_return};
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
         "lower r and w, or accept with --except KEYSPACE that its calls may fail during the restart";
}

absl::Status LeaveOut(const std::vector<std::string>& keyspaces, ClusterInfo& info) {
  for (const std::string& name : keyspaces) {
    if (std::ranges::count(info.keyspaces, name, &KeyspaceInfo::name) == 0)
      return absl::InvalidArgumentError("--except: there is no keyspace \"" + name +
                                        "\": see gyre keyspace list");
  }
  std::erase_if(info.keyspaces,
                [&](const KeyspaceInfo& each) { return std::ranges::count(keyspaces, each.name) > 0; });
  return absl::OkStatus();
}

absl::StatusOr<NodeIds> NodesMeant(const ClusterInfo& info, const RestartQuestion& asked) {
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

Json RestartAnswer(const RestartQuestion& asked, const NodeIds& ids, const std::vector<std::string>& why) {
  Json answer = asked.nodes.size() == 1 ? Json{{"node", *ids.begin()}} : Json{{"nodes", ids}};
  answer["can_restart"] = why.empty();
  answer["why_not"] = why;
  return answer;
}

void CanRestart(Session& session, const RestartQuestion& asked) {
  const std::vector<std::string>& except = asked.except;
  std::string told;
  for (;;) {
    auto info = session.ClusterStatus();
    NodeIds ids;
    std::vector<std::string> why;
    std::string choice;
    if (info.ok()) {
      const auto meant = NodesMeant(*info, asked);
      if (!meant.ok()) return session.Fail(meant.status(), Effect::kRead);
      ids = *meant;
      if (const absl::Status status = LeaveOut(except, *info); !status.ok())
        return session.Fail(status, Effect::kRead);
      auto obstacles = Obstacles(*info, ids);
      if (!obstacles.ok()) return session.Fail(obstacles.status(), Effect::kRead);
      why = *std::move(obstacles);
      if (!why.empty()) choice = ChoiceLeft(*info, ids);
    } else if (!asked.wait) {
      return session.Fail(info.status(), Effect::kRead);
    } else {
      why = {std::string(info.status().message())};
    }
    const std::string who = (ids.size() == 1 ? "node " : "nodes ") + absl::StrJoin(ids, ", ");
    if (why.empty()) {
      if (session.json) return session.Print(RestartAnswer(asked, ids, why));
      return session.Say(who + " can be restarted: every key keeps its quorum" +
                         (except.empty() ? "" : ", except in " + absl::StrJoin(except, ", ")));
    }
    if (!asked.wait || !choice.empty()) {
      if (session.json) {
        Json answer = RestartAnswer(asked, ids, why);
        if (!choice.empty()) answer["choice"] = choice;
        session.Print(answer);
        session.exit_code = kOtherFailure;
        return;
      }
      if (!choice.empty()) why.push_back(choice);
      return session.Fail(kOtherFailure, "FAILED_PRECONDITION",
                          who + " should not be restarted now: " + absl::StrJoin(why, "; "));
    }
    std::string reasons = absl::StrJoin(why, "; ");
    if (isatty(STDERR_FILENO) == 1) reasons = session.labels.InText(reasons);
    if (std::exchange(told, reasons) != reasons)
      std::fprintf(stderr, "gyre: waiting: %s\n", Escaped(reasons, /*keeps_layout=*/true).c_str());
    Pause(kLookEvery);
  }
}

}  // namespace

void AddCanRestartCommand(CLI::App& cluster, Session& session) {
  CLI::App* command =
      cluster.add_subcommand("can-restart", "Check that every key keeps its quorum while some nodes restart");
  const auto asked = std::make_shared<RestartQuestion>();
  CLI::Option* const nodes =
      command->add_option("NODE", asked->nodes, "The nodes that would stop together")->transform(NodeName());
  command->add_option("--zone", asked->zone, "Check all members of this zone together")
      ->type_name("ZONE")
      ->excludes(nodes);
  command->add_flag("--wait", asked->wait, "Wait until it is safe, unless waiting cannot help");
  command->add_option("--except", asked->except, "Accept that calls to this keyspace may fail")
      ->type_name("KEYSPACE")
      ->allow_extra_args(false);
  Explain(*command,
          std::string("It stops no node. The exit code is 0 if the restart is safe, and otherwise 1, with "
                      "the reason.\n") +
              kNodeHelp,
          {{"Wait until node-2 may stop", "gyre cluster can-restart node-2 --wait"},
           {"Wait until a whole zone may stop", "gyre cluster can-restart --zone b --wait"}});
  command->callback([&session, asked] {
    if (asked->nodes.empty() && !asked->zone) throw CLI::RequiredError("NODE or --zone");
    CanRestart(session, *asked);
  });
}

}  // namespace gyre::cli
