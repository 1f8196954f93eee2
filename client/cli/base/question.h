// The one rule for a command that would destroy, revive or endanger data: it says what, and needs a yes.
#pragma once

#include <absl/status/status.h>
#include <string>

namespace CLI {
class App;
class Option;
}  // namespace CLI

namespace gyre::cli {

struct Session;

// Adds --yes, which sets `sure`.
CLI::Option* AddYes(CLI::App& command, bool& sure);

// Whether stdin and stderr are a terminal, and the output is not JSON.
bool CanAsk(const Session& session);

// Returns OK if `sure` is set, or if the person at the terminal agrees. `harm` says in whole sentences what
// would happen. CANCELLED: the person has declined. INVALID_ARGUMENT: nobody can be asked.
absl::Status Confirm(const Session& session, bool sure, const std::string& harm);

// The same, but it returns false after it has failed the command.
bool ConfirmOrFail(Session& session, bool sure, const std::string& harm);

}  // namespace gyre::cli
