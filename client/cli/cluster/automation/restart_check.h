// Whether some nodes may stop together, as far as one status shows. ring/stop_rule.h has the rule.
#pragma once

#include <optional>
#include <set>
#include <string>
#include <vector>

#include "client/cli/base/session.h"

namespace gyre::cli {

struct RestartQuestion {
  std::vector<std::string> nodes;  // as they were typed
  std::optional<std::string> zone;
  bool self = false;  // the node that answers, which need not be a member
  std::vector<std::string> except;
  bool wait = false;
};

struct RestartVerdict {
  std::set<std::string> ids = {};
  std::vector<std::string> why_not = {};  // sentences; empty: they may stop
  std::string choice = {};                // what to do instead; empty while waiting may help

  std::string who() const;  // "node A" or "nodes A, B"
};

// Adds NODE, --zone, --wait and --except. `asked` outlives the command.
void AddRestartOptions(CLI::App& command, RestartQuestion& asked);

// INVALID_ARGUMENT if the question names an unknown node, zone or keyspace. `self` ignores such keyspaces.
absl::StatusOr<RestartVerdict> JudgeRestart(ClusterInfo info, const RestartQuestion& asked);

Json RestartAnswer(const RestartQuestion& asked, const RestartVerdict& verdict);
// Prints a verdict that has reasons, and sets the exit code.
void RefuseRestart(Session& session, const RestartQuestion& asked, RestartVerdict verdict);

}  // namespace gyre::cli
