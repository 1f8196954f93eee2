// Colours and wraps text for a terminal.
#include "client/cli/base/terminal.h"

#include <absl/strings/str_format.h>
#include <algorithm>
#include <cstdlib>
#include <unistd.h>

#include "client/cli/base/characters.h"
#include "client/cli/base/progress.h"

namespace gyre::cli {
bool StdoutIsTerminal() { return isatty(STDOUT_FILENO) == 1; }

bool StdoutTakesColour() {
  const char* const refused = std::getenv("NO_COLOR");
  return ObeysCodes(STDOUT_FILENO) && (refused == nullptr || *refused == '\0');
}

std::string Coloured(const std::string& text, Colour colour) {
  if (colour == Colour::kNone || text.empty()) return text;
  const int code = colour == Colour::kRed ? 31 : colour == Colour::kGreen ? 32 : 33;
  return absl::StrFormat("\x1b[%dm%s\x1b[0m", code, text);
}

std::string Wrapped(const std::string& text, size_t indent) {
  std::string lines;
  size_t column = 0;
  for (size_t at = 0; at < text.size();) {
    const size_t word = text.find_first_not_of(' ', at);
    if (word == text.npos) break;
    const size_t end = std::min(text.find(' ', word), text.size());
    if (at > 0 && column + ColumnsOf(text.substr(at, end - at)) > kTerminalColumns) {
      lines.append("\n").append(indent, ' ');
      column = indent;
      at = word;
    }
    lines.append(text, at, end - at);
    column += ColumnsOf(text.substr(at, end - at));
    at = end;
  }
  return lines;
}

}  // namespace gyre::cli
