// cluster can-restart: whether a node may stop now.
//
// It may if every key keeps its read and its write quorum among the other members that are fit, and no data
// moves. Unfit says what keeps a member from counting, and ring/replication.h what a quorum is.
#include <CLI/CLI.hpp>
#include <absl/strings/str_join.h>
#include <algorithm>
#include <memory>

#include "client/admin/cluster_ring.h"
#include "client/cli/base/node_name.h"
#include "client/cli/base/options.h"
#include "client/cli/base/pause.h"
#include "client/cli/base/session.h"
#include "client/cli/base/text.h"

namespace gyre::cli {
namespace {

constexpr absl::Duration kLookEvery = absl::Milliseconds(500);

// Why a member cannot stand in for the one that is restarted; "" when it can.
std::string Unfit(const NodeStatus& node, const std::string& restarted) {
  if (node.given_up)
    return "was given up, and counts as a replica that is down until it is replaced or removed";
  if (node.state != "up") return "is " + node.state;
  for (const std::string& other : node.cut_from) {
    if (other != restarted) return "has no link with node " + other;
  }
  if (node.filling) return "fills its store and answers no reads";
  if (node.damaged) return "has a damaged store, and cannot read all its rows";
  if (node.abstains) return "has no vote in linearizable keyspaces";
  if (!node.refuses_writes.empty()) return "refuses writes";
  if (node.hints_owed > 0)
    return "lacks " + std::to_string(node.hints_owed) + " hints that others hold for it";
  return "";
}

// Nothing when the node may go; else why not, a sentence each.
absl::StatusOr<std::vector<std::string>> Obstacles(const ClusterInfo& info, const std::string& id) {
  std::vector<std::string> why;
  if (info.active_layouts > 1) {
    why.push_back("data moves, and whoever moves it should not go away: see gyre cluster moves");
    return why;
  }
  const auto ring = RingOf(info);
  if (!ring.ok()) return ring.status();
  std::vector<bool> stays(ring->members().size(), true);
  std::string others;
  for (const NodeStatus& node : info.nodes) {
    NodeId parsed;
    if (!node.member || !ParseNodeId(node.id, parsed)) continue;
    const int index = ring->IndexOf(parsed);
    const std::string unfit = Unfit(node, id);
    if (index < 0 || (node.id != id && unfit.empty())) continue;
    stays[static_cast<size_t>(index)] = false;
    if (node.id != id) others += "; node " + node.id + " " + unfit;
  }
  for (const KeyspaceInfo& keyspace : info.keyspaces) {
    using enum Replication::Need;
    const Replication replication = ReplicationOf(*ring, keyspace);
    const Replication::Need need =
        replication.QuorumSize(kRead) > replication.QuorumSize(kWrite) ? kRead : kWrite;
    if (replication.WithoutQuorum(need, stays) == 0) continue;
    const std::vector<Positions> left = replication.CopiesLeft(stays);
    const auto fewest = std::ranges::find_if(left, [](Positions width) { return width != 0; }) - left.begin();
    why.push_back("keyspace \"" + keyspace.name + "\" needs " + std::to_string(replication.QuorumSize(need)) +
                  " of its " + std::to_string(replication.copies()) + " replicas, and some keys would have " +
                  std::to_string(fewest) + others);
  }
  return why;
}

// Whether the node could not be restarted even if all members that can return were well.
bool IsBarred(ClusterInfo info, const std::string& id, bool given_up_return) {
  for (NodeStatus& node : info.nodes) {
    node = {.id = node.id,
            .zone = node.zone,
            .weight = node.weight,
            .state = "up",
            .member = node.member,
            .tokens = node.tokens,
            .given_up = node.given_up && !given_up_return};
  }
  const auto obstacles = Obstacles(info, id);
  return obstacles.ok() && !obstacles->empty();
}

// Empty while waiting may help.
std::string ChoiceLeft(const ClusterInfo& info, const std::string& id) {
  if (info.active_layouts > 1 || !IsBarred(info, id, /*given_up_return=*/false)) return "";
  if (!IsBarred(info, id, /*given_up_return=*/true))
    return "waiting does not help: gyre cluster status names the plan that replaces given-up nodes";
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

void CanRestart(Session& session, const std::string& beginning, const std::vector<std::string>& except,
                bool wait) {
  std::string told;
  for (;;) {
    auto info = session.Admin().ClusterStatus();
    std::string id;
    std::vector<std::string> why;
    std::string choice;
    if (info.ok()) {
      const auto member = MemberOf(*info, beginning);
      if (!member.ok()) return session.Fail(member.status(), Effect::kRead);
      id = *member;
      if (const absl::Status status = LeaveOut(except, *info); !status.ok())
        return session.Fail(status, Effect::kRead);
      auto obstacles = Obstacles(*info, id);
      if (!obstacles.ok()) return session.Fail(obstacles.status(), Effect::kRead);
      why = *std::move(obstacles);
      if (!why.empty()) choice = ChoiceLeft(*info, id);
    } else if (!wait) {
      return session.Fail(info.status(), Effect::kRead);
    } else {
      why = {std::string(info.status().message())};
    }
    if (why.empty()) {
      if (session.json) return session.Print(Json{{"node", id}, {"can_restart", true}, {"why_not", why}});
      return session.Print("node " + id + " can be restarted: every key keeps its quorum" +
                           (except.empty() ? "" : ", except in " + absl::StrJoin(except, ", ")));
    }
    if (!wait || !choice.empty()) {
      if (session.json) {
        Json answer = {{"node", id}, {"can_restart", false}, {"why_not", why}};
        if (!choice.empty()) answer["choice"] = choice;
        session.Print(answer);
        session.exit_code = kOtherFailure;
        return;
      }
      if (!choice.empty()) why.push_back(choice);
      return session.Fail(kOtherFailure, "FAILED_PRECONDITION",
                          "node " + id + " should not be restarted now: " + absl::StrJoin(why, "; "));
    }
    if (absl::StrJoin(why, "; ") != told)
      std::fprintf(stderr, "gyre: waiting: %s\n",
                   Escaped(absl::StrJoin(why, "; "), /*keeps_layout=*/true).c_str());
    told = absl::StrJoin(why, "; ");
    Pause(kLookEvery);
  }
}

}  // namespace

void AddCanRestartCommand(CLI::App& cluster, Session& session) {
  CLI::App* command = cluster.add_subcommand(
      "can-restart", "whether every key keeps its quorum without that node: exit 0, or 1 and why not");
  const auto id = std::make_shared<std::string>();
  const auto wait = std::make_shared<bool>(false);
  command->add_option("ID", *id, "of the node, its beginning, or HOST:PORT")
      ->required()
      ->transform(NodeName());
  command->add_flag("--wait", *wait,
                    "until it is so, however long that takes; it ends if waiting cannot help");
  const auto except = std::make_shared<std::vector<std::string>>();
  command->add_option("--except", *except, "a keyspace whose calls may fail meanwhile; may be repeated")
      ->allow_extra_args(false);
  command->callback([&session, id, except, wait] { CanRestart(session, *id, *except, *wait); });
}

}  // namespace gyre::cli
