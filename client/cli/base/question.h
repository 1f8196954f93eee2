// Asks the person at the terminal before something is done that cannot be undone.
#pragma once

#include <string>

namespace gyre::cli {

// Whether stdin and stderr are a terminal.
bool SomebodyCanBeAsked();

// Shows `question` on stderr, and waits for a line. Only one that begins with y is a yes.
bool Agrees(const std::string& question);

struct Session;
// Asks `question` after the command has said what may be lost. False: nobody agreed, and the command has
// failed.
bool ConfirmLoss(Session& session, const std::string& question);

}  // namespace gyre::cli
