// Reads a yes or a no from the terminal.
#include "client/cli/base/question.h"

#include <cstdio>
#include <unistd.h>

#include "client/cli/base/session.h"
#include "client/cli/base/text.h"

namespace gyre::cli {

bool SomebodyCanBeAsked() { return isatty(STDIN_FILENO) == 1 && isatty(STDERR_FILENO) == 1; }

// Of the person at the terminal, wherever stdin comes from.
bool Agrees(const std::string& question) {
  std::fflush(stdout);  // what the question is about may go through a pipe
  std::fputs((Escaped(question, /*keeps_layout=*/true) + " [y/N] ").c_str(), stderr);
  std::FILE* const terminal = std::fopen("/dev/tty", "re");
  if (terminal == nullptr) return false;
  const int first = std::fgetc(terminal);
  for (int c = first; c != '\n' && c != EOF;) c = std::fgetc(terminal);
  std::fclose(terminal);
  return first == 'y' || first == 'Y';
}

bool ConfirmLoss(Session& session, const std::string& question) {
  if (session.json || !SomebodyCanBeAsked()) {
    session.FailUsage(
        "nothing was changed. This cannot be undone, and there is no terminal to ask for confirmation: read "
        "what may be lost, then repeat this with --yes");
    return false;
  }
  if (Agrees(question + " This cannot be undone.")) return true;
  session.Fail(kOtherFailure, "CANCELLED", "nothing was changed");
  return false;
}

}  // namespace gyre::cli
