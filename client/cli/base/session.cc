// Output and errors of commands.
#include "client/cli/base/session.h"

#include <absl/strings/match.h>
#include <absl/strings/str_split.h>
#include <absl/strings/strip.h>
#include <algorithm>
#include <cstdio>
#include <unistd.h>

#include "client/cli/base/characters.h"
#include "client/cli/base/expired_certificate.h"
#include "client/cli/base/text.h"
#include "ring/node_names.h"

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

// Most commands have not asked for the status when they fail. The names are worth one short call.
std::string ErrorWithNames(const Session& session, const std::string& message) {
  constexpr std::chrono::milliseconds kTimeout{500};
  if (isatty(STDERR_FILENO) != 1) return message;
  if (!session.labels.empty()) return session.labels.InText(message);
  const std::string without_ids = ReplaceNodeIds(message, [](const std::string&) { return ""; });
  if (without_ids.size() == message.size()) return message;
  const auto info = AdminClient(session.endpoints, kTimeout, session.tls).ClusterStatus();
  return info.ok() ? NodeLabels(*info, session.wide).InText(message) : message;
}

// gRPC reports a failed connection only as text, such as "failed to connect to all addresses; last error:
// UNKNOWN: ipv4:127.0.0.1:7400: Failed to connect to remote host: Connection refused". This keeps the cause.
// Any other message is returned unchanged.
std::string ShortConnectionError(const std::string& message, const std::vector<std::string>& endpoints) {
  constexpr std::string_view kNotConnected = "failed to connect to all addresses; last error: ";
  std::string text;
  if (const size_t at = message.find(kNotConnected); at != message.npos) {
    const std::vector<std::string> parts =
        absl::StrSplit(message.substr(at + kNotConnected.size()), absl::MaxSplits(": ", 2));
    text = message.substr(0, at) +
           std::string(absl::StripPrefix(parts.back(), "Failed to connect to remote host: "));
  } else if (const size_t dns = message.find("DNS resolution failed"); dns != message.npos) {
    text = std::string(message).replace(dns, message.find(';', dns) - dns, "its name cannot be resolved");
  } else {
    return message;
  }
  const auto is_named = [&](const std::string& endpoint) { return absl::StrContains(text, endpoint); };
  if (std::ranges::none_of(endpoints, is_named)) return text;
  return text + ". Check that the node is running, or name another with --endpoints";
}

}  // namespace

std::string LineOf(const Json& document) {
  return document.dump(-1, ' ', false, Json::error_handler_t::replace) + "\n";
}

absl::StatusOr<Client> Session::Connect() const {
  const Options options{
      .endpoints = endpoints, .keyspace = keyspace, .timeout = timeout, .tls = tls, .region = region};
  return memory == nullptr ? Client::Connect(options) : memory->clients.ClientWith(options);
}

absl::StatusOr<ClusterInfo> Session::ClusterStatus() const {
  absl::StatusOr<ClusterInfo> info = Admin().ClusterStatus();
  if (info.ok()) labels = NodeLabels(*info, wide);
  return info;
}

std::string Session::ToPaste(const std::string& command, const NodeLabels& names) const {
  if (!terminal || !command.starts_with("gyre ")) return command;
  return names.InCommand(command).insert(command.find(' '), cluster_options);
}

void Session::Print(const Json& document) const { Write(stdout, LineOf(document)); }

void Session::Print(const std::string& line) const { Write(stdout, line + "\n"); }

void Session::PrintTable(Table table) const {
  const std::string lines =
      Rendered(std::move(table), {.terminal = terminal, .wide = wide, .colour = colour});
  std::fwrite(lines.data(), 1, lines.size(), stdout);
}

void Session::PrintWrapped(const std::string& text, size_t indent, Colour lead) const {
  if (!terminal) return Print(text);
  std::string lines = Wrapped(Escaped(text, /*keeps_layout=*/false), indent);
  if (const size_t colon = lines.find(':'); colour && colon != lines.npos)
    lines.replace(0, colon, Coloured(lines.substr(0, colon), lead));
  std::puts(lines.c_str());
}

void Session::Say(const std::string& text, size_t indent) const {
  if (!terminal) return Print(text);
  const std::vector<std::string> lines = absl::StrSplit(labels.InText(text), '\n');
  for (const std::string& line : lines) PrintWrapped(line, indent);
}

void Session::PrintSentences(const std::string& title, const std::vector<std::string>& sentences) const {
  if (sentences.empty()) return;
  Print(title);
  for (const std::string& sentence : sentences) Say("  " + sentence, 4);
}

void Session::PrintBytes(const std::string& bytes) const {
  Write(stdout, bytes);
  if (memory != nullptr || isatty(STDOUT_FILENO) == 1) Write(stdout, "\n");
}

void Session::Note(const std::string& message) const {
  std::fflush(stdout);
  if (json) return Write(stderr, LineOf({{"note", {{"message", message}}}}));
  Write(stderr, "gyre: " + (isatty(STDERR_FILENO) == 1 ? labels.InText(message) : message) + "\n");
}

void Session::Warn(const std::string& message) const {
  std::fflush(stdout);
  if (json) return Write(stderr, LineOf({{"warning", {{"message", message}}}}));
  if (isatty(STDERR_FILENO) != 1) return Note("warning: " + message);
  Write(stderr, Wrapped("gyre: warning: " + labels.InText(message), 2) + "\n");
}

void Session::Fail(const absl::Status& status, Effect effect) {
  const std::string expired =
      tls && absl::IsUnauthenticated(status) ? DescribeExpiredCertificate(endpoints) : "";
  Fail(ExitCodeOf(status, effect), CodeName(status.code()),
       (expired.empty() ? "" : expired + ". The error was: ") + std::string(status.message()),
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
    const std::string shown = code == kUnavailable ? ShortConnectionError(message, endpoints) : message;
    return Write(stderr, "gyre: " + where + ErrorWithNames(*this, shown) + " (" + name + ")\n");
  }
  Json error = {{"code", name}, {"message", message}};
  if (version) error["version"] = *version;
  if (line != 0) error["line"] = line;
  Write(stderr, LineOf({{"error", std::move(error)}}));
}

}  // namespace gyre::cli
