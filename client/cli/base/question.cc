// Reads a yes or a no from the terminal.
#include "client/cli/base/question.h"

#include <CLI/CLI.hpp>
#include <cstdio>
#include <unistd.h>

#include "client/cli/base/session.h"
#include "client/cli/base/text.h"

namespace gyre::cli {
namespace {

// Only a line that begins with y is a yes.
bool Agrees(const std::string& question) {
  std::fflush(stdout);  // what the question is about may go through a pipe
  std::fputs((Escaped(question, /*keeps_layout=*/false) + " [y/N] ").c_str(), stderr);
  std::FILE* const terminal = std::fopen("/dev/tty", "re");
  if (terminal == nullptr) return false;
  const int first = std::fgetc(terminal);
  for (int c = first; c != '\n' && c != EOF;) c = std::fgetc(terminal);
  std::fclose(terminal);
  return first == 'y' || first == 'Y';
}

}  // namespace

CLI::Option* AddYes(CLI::App& command, bool& sure) {
  return command.add_flag("--yes", sure, "Do not ask for confirmation");
}

bool CanAsk(const Session& session) {
  return !session.json && isatty(STDIN_FILENO) == 1 && isatty(STDERR_FILENO) == 1;
}

absl::Status Confirm(const Session& session, bool sure, const std::string& harm) {
  if (sure) return absl::OkStatus();
  if (!CanAsk(session))
    return absl::InvalidArgumentError(harm +
                                      " Nothing was changed; to go ahead, repeat the command with --yes");
  return Agrees(session.labels.InText(harm) + " Go ahead?") ? absl::OkStatus()
                                                            : absl::CancelledError("nothing was changed");
}

bool ConfirmOrFail(Session& session, bool sure, const std::string& harm) {
  const absl::Status status = Confirm(session, sure, harm);
  if (!status.ok()) session.FailHere(status);
  return status.ok();
}

}  // namespace gyre::cli
