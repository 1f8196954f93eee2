// profile add, use, list, show, remove.
#pragma once

#include <functional>

#include "client/cli/base/session.h"
#include "client/cli/profile.h"

namespace gyre::cli {

// `given` says what the flags of the command line are, for `profile add`; it and `session` outlive `app`.
void AddProfileCommands(CLI::App& app, Session& session, std::function<Profile()> given);

}  // namespace gyre::cli
