// Output and errors of commands.
#include "client/cli/base/session.h"

#include <algorithm>
#include <cstdio>
#include <unistd.h>

#include "client/cli/base/characters.h"
#include "client/cli/base/text.h"

namespace gyre::cli {
namespace {

// Keys, values and the contents of files are anybody's. A pipe gets their exact bytes.
void Write(std::FILE* file, const std::string& bytes) {
  const bool is_plain =
      std::ranges::all_of(bytes, [](char c) { return (c >= ' ' && c <= '~') || c == '\n' || c == '\t'; });
  if (is_plain || isatty(fileno(file)) != 1) {
    std::fwrite(bytes.data(), 1, bytes.size(), file);
  } else {
    std::fputs(Escaped(bytes, /*keeps_layout=*/true).c_str(), file);
  }
}

}  // namespace

std::string LineOf(const Json& document) {
  return document.dump(-1, ' ', false, Json::error_handler_t::replace) + "\n";
}

absl::StatusOr<Client> Session::Connect() const {
  const Options options{.endpoints = endpoints, .keyspace = keyspace, .timeout = timeout, .tls = tls};
  return memory == nullptr ? Client::Connect(options) : memory->clients.ClientWith(options);
}

void Session::Print(const Json& document) const { Write(stdout, LineOf(document)); }

void Session::Print(const std::string& line) const { Write(stdout, line + "\n"); }

void Session::Print(const Table& rows) const {
  std::vector<size_t> widths(rows.front().size());
  for (const auto& row : rows) {
    for (size_t i = 0; i < row.size(); ++i) widths[i] = std::max(widths[i], ColumnsOf(row[i]));
  }
  for (const auto& row : rows) {
    std::string line;
    for (size_t i = 0; i < row.size(); ++i) {
      line += row[i];
      if (i + 1 < row.size()) line += std::string(widths[i] - ColumnsOf(row[i]) + 2, ' ');
    }
    Print(line.substr(0, line.find_last_not_of(' ') + 1));
  }
}

void Session::PrintSentences(const std::string& title, const std::vector<std::string>& sentences) const {
  if (sentences.empty()) return;
  Print(title);
  for (const std::string& sentence : sentences) Print("  " + sentence);
}

void Session::PrintBytes(const std::string& bytes) const {
  Write(stdout, bytes);
  if (memory != nullptr || isatty(STDOUT_FILENO) == 1) Write(stdout, "\n");
}

void Session::Note(const std::string& message) const {
  if (json) return;
  std::fflush(stdout);
  Write(stderr, "gyre: " + message + "\n");
}

void Session::Fail(const absl::Status& status, Effect effect) {
  Fail(ExitCodeOf(status, effect), CodeName(status.code()), std::string(status.message()),
       VersionFound(status));
}

void Session::Fail(ExitCode code, const std::string& name, const std::string& what,
                   std::optional<uint64_t> version) {
  constexpr size_t kMessageBytesMax = size_t{64} << 10;  // it may repeat what was typed, however long that is
  const std::string message =
      what.size() <= kMessageBytesMax ? what : what.substr(0, kMessageBytesMax) + "... (cut)";
  exit_code = code;
  std::fflush(stdout);
  const uint64_t line = memory == nullptr ? 0 : memory->line;
  if (!json) {
    const std::string where = line == 0 ? "" : "line " + std::to_string(line) + ": ";
    return Write(stderr, "gyre: " + where + message + " (" + name + ")\n");
  }
  Json error = {{"code", name}, {"message", message}};
  if (version) error["version"] = *version;
  if (line != 0) error["line"] = line;
  Write(stderr, LineOf({{"error", std::move(error)}}));
}

}  // namespace gyre::cli
