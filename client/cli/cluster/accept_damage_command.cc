// cluster accept-damage: a node goes on without the unreadable rows of which it has the only replica.
#include <CLI/CLI.hpp>
#include <algorithm>
#include <memory>
#include <string>
#include <vector>

#include "client/cli/base/help.h"
#include "client/cli/base/node_name.h"
#include "client/cli/base/options.h"
#include "client/cli/base/question.h"
#include "client/cli/base/session.h"

namespace gyre::cli {
namespace {

struct AcceptDamageFlags {
  std::string node;
  bool sure = false;
};

// Only spares the operator a needless question. The node itself has the last word.
absl::Status CheckHasDamageToAccept(const NodeStatus& node) {
  if (node.damaged) return absl::OkStatus();
  return absl::FailedPreconditionError(
      "node " + node.id +
      " has reported no damage, and nothing was changed. gyre node verify "
      "looks for damage; a node that does not start says what to do in its log");
}

std::vector<std::string> CostsOfAcceptingDamage(const ClusterInfo& info) {
  std::vector<std::string> costs = {
      "rows that cannot be read are lost, unless another node has them",
      "in their place, older values and deleted keys may reappear",
      "keys without a second replica are unavailable until the node has rebuilt its store and refilled"};
  if (std::ranges::count(info.keyspaces, "linearizable", &KeyspaceInfo::conflict) > 0) {
    costs.emplace_back(
        "this includes linearizable keys: a lock may get two holders, and a counter may go back. Stop what "
        "relies on them");
  }
  return costs;
}

void AcceptDamage(Session& session, const AcceptDamageFlags& flags) {
  const auto info = session.ClusterStatus();
  if (!info.ok()) return session.Fail(info.status(), Effect::kRead);
  // A node that is leaving may still hold the only copy of a row.
  const absl::StatusOr<NodeStatus> node = NodeMeant(WithLeaversAsNodes(*info), flags.node);
  if (const absl::Status status = node.ok() ? CheckHasDamageToAccept(*node) : node.status(); !status.ok())
    return session.Fail(status, Effect::kRead);

  const std::vector<std::string> costs = CostsOfAcceptingDamage(*info);
  const Json json = {{"applied", flags.sure}, {"node", node->id}, {"loss", costs}};
  if (!session.json) {
    session.Say("node " + node->id + " at " + node->address + " is damaged: " + node->damage);
    session.PrintSentences("if it rebuilds its store", costs);
  } else if (!flags.sure) {
    session.Print(json);
  }
  if (!ConfirmOrFail(session, flags.sure,
                     "The node would continue without its unreadable rows. This cannot be undone."))
    return;

  if (const absl::Status status = session.AdminOf(node->address).AcceptDamage(node->id); !status.ok())
    return session.Fail(status, Effect::kWrite);
  if (session.json) return session.Print(json);
  session.Say("node " + node->id +
              " rebuilds its store, and keeps the damaged one as store.kept-NUMBER until you remove that.\n"
              "When gyre cluster status says converged, gyre cluster restore brings back missing keys from a "
              "backup.");
}

}  // namespace

void AddAcceptDamageCommand(CLI::App& cluster, Session& session) {
  CLI::App* command = cluster.add_subcommand(
      "accept-damage", "Let a damaged node drop unreadable rows that no other node has");
  const auto flags = std::make_shared<AcceptDamageFlags>();
  command->add_option("NODE", flags->node, "The damaged node's name, id or address")
      ->required()
      ->transform(NodeName());
  AddYes(*command, flags->sure);
  Explain(*command,
          "A node normally repairs damage from the other replicas. If some keys have no other replica, the "
          "node waits for this command, which shows what may be lost and asks for confirmation.",
          {{"Accept the loss, when gyre cluster status advises it", "gyre cluster accept-damage node-2 --yes",
            Given::kDamage}});
  command->callback([&session, flags] { AcceptDamage(session, *flags); });
}

}  // namespace gyre::cli
