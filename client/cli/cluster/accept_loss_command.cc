// cluster accept-loss: linearizable keys of which a majority of stores is lost go on with what is left.
#include <CLI/CLI.hpp>
#include <absl/strings/str_join.h>
#include <memory>
#include <string>
#include <vector>

#include "client/cli/base/help.h"
#include "client/cli/base/question.h"
#include "client/cli/base/session.h"

namespace gyre::cli {
namespace {

void AcceptLoss(Session& session, bool sure) {
  const auto info = session.ClusterStatus();
  if (!info.ok()) return session.Fail(info.status(), Effect::kRead);
  std::vector<std::string> closed;
  std::vector<std::string> addresses;
  for (const NodeStatus& node : info->nodes) {
    if (!node.closed || node.state != "up") continue;
    closed.push_back(node.id);
    addresses.push_back(node.address);
  }
  const std::string names = absl::StrJoin(closed, ", ");
  if (!closed.empty() &&
      !ConfirmOrFail(
          session, sure,
          "These nodes are closed: " + names +
              ". Continuing may undo acknowledged writes of linearizable keys, so that a lock has two "
              "holders or a counter reverts. First stop the programs that rely on them."))
    return;
  for (const std::string& address : addresses) {
    const absl::Status status = session.AdminOf(address).AcceptLoss();
    // The vote of the one before may have been enough for it.
    if (!status.ok() && !absl::IsFailedPrecondition(status)) return session.Fail(status, Effect::kWrite);
  }
  if (session.json) return session.Print(Json{{"accepted", closed}});
  session.Say(closed.empty() ? "no node is closed: there is no loss to accept"
                             : "going on with what is left: " + names);
}

}  // namespace

void AddAcceptLossCommand(CLI::App& cluster, Session& session) {
  CLI::App* command = cluster.add_subcommand(
      "accept-loss", "Make linearizable keys available again after most of their replicas were lost");
  const auto sure = std::make_shared<bool>(false);
  AddYes(*command, *sure);
  Explain(*command,
          "If most replicas of a linearizable key lose their disks, its latest value may be gone, so "
          "requests for it fail. This command makes such keys available again, with the surviving values. A "
          "lock may then have two holders, and a counter may revert to an older value. First stop the "
          "programs that rely on them.",
          {{"Accept the loss, when gyre cluster status advises it", "gyre cluster accept-loss --yes",
            Given::kLostStores}});
  command->callback([&session, sure] { AcceptLoss(session, *sure); });
}

}  // namespace gyre::cli
