// cluster can-restart: whether some nodes may stop now, all at once. It is only a question.
#include <CLI/CLI.hpp>
#include <absl/strings/str_join.h>
#include <memory>

#include "client/cli/base/help.h"
#include "client/cli/base/pause.h"
#include "client/cli/cluster/automation/restart_check.h"
#include "client/cli/cluster/automation/waiting.h"

namespace gyre::cli {
namespace {

void CanRestart(Session& session, const RestartQuestion& asked) {
  for (WaitingNote note;; Pause(absl::Milliseconds(500))) {
    const auto info = session.ClusterStatus();
    if (!info.ok()) {
      if (!asked.wait) return session.Fail(info.status(), Effect::kRead);
      note.Say(session, std::string(info.status().message()));
      continue;
    }
    const auto verdict = JudgeRestart(*info, asked);
    if (!verdict.ok()) return session.Fail(verdict.status(), Effect::kRead);
    if (verdict->why_not.empty()) {
      if (session.json) return session.Print(RestartAnswer(asked, *verdict));
      return session.Say(verdict->who() + " can be restarted: every key keeps its quorum" +
                         (asked.except.empty() ? "" : ", except in " + absl::StrJoin(asked.except, ", ")));
    }
    if (!asked.wait || !verdict->choice.empty()) return RefuseRestart(session, asked, *verdict);
    note.Say(session, absl::StrJoin(verdict->why_not, "; "));
  }
}

}  // namespace

void AddCanRestartCommand(CLI::App& cluster, Session& session) {
  CLI::App* command =
      cluster.add_subcommand("can-restart", "Check that every key keeps its quorum while some nodes restart");
  const auto asked = std::make_shared<RestartQuestion>();
  AddRestartOptions(*command, *asked);
  Explain(*command,
          std::string("This command does not stop any node. The exit code is 0 if the restart is safe, and "
                      "otherwise 1, with the reason. It reserves nothing, so if several programs may stop "
                      "nodes, use gyre cluster claim-stop.\n") +
              kNodeHelp,
          {{"Wait until node-2 may stop", "gyre cluster can-restart node-2 --wait"},
           {"Wait until a whole zone may stop", "gyre cluster can-restart --zone b --wait"}});
  command->callback([&session, asked] {
    if (asked->nodes.empty() && !asked->zone) throw CLI::RequiredError("NODE or --zone");
    CanRestart(session, *asked);
  });
}

}  // namespace gyre::cli
