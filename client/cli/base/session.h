// What every command is given: the global options, and where its results and errors go.
#pragma once

#include <absl/status/status.h>
#include <chrono>
#include <functional>
#include <nlohmann/json.hpp>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "client/cli/base/completion.h"
#include "client/cli/base/exit_code.h"
#include "client/cli/base/memory.h"
#include "client/cli/base/node_name.h"
#include "client/cli/base/table.h"
#include "gyre/admin.h"
#include "gyre/client.h"

namespace CLI {
class App;
}

namespace gyre::cli {

using Json = nlohmann::ordered_json;

// `document` and a line end; what is no valid UTF-8 in it, as a message may be, is replaced.
std::string LineOf(const Json& document);

// Settings are complete before a command runs. `exit_code` is what the program ends with.
struct Session {
  std::vector<std::string> endpoints;
  std::string region;  // as Options::region
  std::string keyspace;
  bool has_keyspace_option = false;  // The command line has -k, perhaps with "default".
  std::chrono::milliseconds timeout{5000};
  // For calls that read many rows.
  std::chrono::milliseconds long_timeout = std::chrono::hours(12);
  std::optional<TlsFiles> tls;
  // The options of the command line that chose the cluster, quoted for a shell, each after a space.
  std::string cluster_options;
  bool json = false;
  bool terminal = StdoutIsTerminal();  // a person reads stdout; `json` goes first
  bool colour = StdoutTakesColour();
  bool wide = false;          // --wide: a terminal shows all columns, whole ids and all details
  mutable NodeLabels labels;  // on a terminal, Say, Note and Fail show these in place of ids
  int exit_code = kDone;
  Memory* memory = nullptr;              // of the shell that runs the command; null: none does
  std::function<void()> export_globals;  // puts the global options into the environment, for further commands

  // Connects to nothing yet; in a shell, to what an earlier command was connected to. Fails when the options
  // are wrong.
  absl::StatusOr<Client> Connect() const;
  AdminClient Admin() const { return AdminClient(endpoints, timeout, tls); }
  // Asks for the status, and remembers the nodes' names in `labels`. Only for the command's own thread.
  absl::StatusOr<ClusterInfo> ClusterStatus() const;
  // Asks that node alone.
  AdminClient AdminOf(const std::string& address) const { return AdminClient({address}, timeout, tls); }
  // Lets a command that asks one node after the other skip a dead one quickly. Fails if the status shows the
  // node as down, and it does not answer within a fifth of the timeout.
  absl::Status CheckNotGone(const NodeStatus& node) const {
    if (node.state != "down") return absl::OkStatus();
    return AdminClient({node.address}, timeout / 5, tls).NowMs().status();
  }

  // One document, or one line of many, on stdout. All output shows control characters escaped on a terminal.
  void Print(const Json& document) const;
  void Print(const std::string& line) const;
  void PrintTable(Table table) const;
  // An empty line, but only on a terminal.
  void PrintGap() const {
    if (terminal) Print(std::string());
  }
  Cell NodeCell(const std::string& id) const { return TextCell(labels.Label(id), id); }
  // Sentences: Wrapped on a terminal, one line in a pipe. `lead` colours them up to the first colon, if any.
  void PrintWrapped(const std::string& text, size_t indent = 0, Colour lead = Colour::kNone) const;
  // A command as people should paste it. On a terminal, one of gyre has names in place of ids. It also has
  // `cluster_options`, because another cluster may have nodes of the same names.
  std::string ToPaste(const std::string& command, const NodeLabels& names) const;
  // PrintWrapped for each line of `text`. A terminal gets the nodes' names in place of their ids.
  void Say(const std::string& text, size_t indent = 0) const;
  // A title, and each sentence on a line below it; nothing where there is none.
  void PrintSentences(const std::string& title, const std::vector<std::string>& sentences) const;
  // The bytes as they are; then a newline where a person reads, and in a shell, whose next output would run
  // into them.
  void PrintBytes(const std::string& bytes) const;

  // Something to know about what the command reads or changes, on stderr. With `json` it is a document.
  void Note(const std::string& message) const;
  // A Note that begins with "warning:", and is wrapped on a terminal.
  void Warn(const std::string& message) const;
  // What the command is doing, on stderr; nothing with `json`.
  void Narrate(const std::string& message) const {
    if (!json) Note(message);
  }

  // In a shell, drops the remembered context of a key of `keyspace` that this command is about to change.
  void ForgetContext(const std::string& key) const {
    if (memory != nullptr) memory->ForgetContext(keyspace, key);
  }
  // The same for all keys of the keyspace `name`, or of all keyspaces if it is empty.
  void ForgetContextsIn(const std::string& name) const {
    if (memory != nullptr) memory->ForgetContextsIn(name);
  }

  // Says the error on stderr, with the line of a shell's script, and sets the exit code.
  void Fail(const absl::Status& status, Effect effect);
  void Fail(ExitCode code, const std::string& name, const std::string& what,
            std::optional<uint64_t> version = {});
  // What is wrong with a file here, or with what was typed, and not with the cluster.
  void FailHere(const absl::Status& status) {
    Fail(absl::IsInvalidArgument(status) ? kUsage : kOtherFailure, CodeName(status.code()),
         std::string(status.message()));
  }
  void FailUsage(const std::string& message) { Fail(kUsage, "INVALID_ARGUMENT", message); }
};

// One per group of commands. `session` outlives `app`.
void AddKeyCommands(CLI::App& app, Session& session);
void AddLockCommand(CLI::App& app, Session& session);
void AddBulkCommands(CLI::App& app, Session& session);
void AddWatchCommand(CLI::App& app, Session& session);
void AddImportCommand(CLI::App& app, Session& session);
void AddBenchCommand(CLI::App& app, Session& session);
void AddClusterCommands(CLI::App& app, Session& session);
void AddStatusCommand(CLI::App& cluster, Session& session);  // of `gyre cluster`
void AddRingCommand(CLI::App& cluster, Session& session);
void AddPlanCommands(CLI::App& cluster, Session& session);
void AddMovesCommand(CLI::App& cluster, Session& session);
void AddCanRestartCommand(CLI::App& cluster, Session& session);
void AddStopClaimCommands(CLI::App& cluster, Session& session);
void AddSetMembersCommand(CLI::App& cluster, Session& session);
void AddAcceptLossCommand(CLI::App& cluster, Session& session);
void AddAcceptDamageCommand(CLI::App& cluster, Session& session);
void AddGiveUpCommands(CLI::App& cluster, Session& session);
void AddBackupCommand(CLI::App& cluster, Session& session);
void AddRestoreCommand(CLI::App& cluster, Session& session);
void AddRepositoryCommands(CLI::App& app, Session& session);  // `gyre backups`
void AddKeyspaceCommands(CLI::App& app, Session& session);
void AddNodeCommands(CLI::App& app, Session& session);
void AddConsoleCommand(CLI::App& app, Session& session);
void AddShellCommand(CLI::App& app, Session& session);
void AddCompletionCommand(CLI::App& app, Session& session);

// What may stand as the last of `words`, after the program's name. `memory` may be null.
std::vector<Candidate> CandidatesFor(const std::vector<std::string>& words, const Memory* memory);

// OK if Run would carry `words` out, or print help; else INVALID_ARGUMENT with what is wrong. Carries nothing
// out.
absl::Status Check(const std::vector<std::string>& words);

// Parses and runs one command; returns the exit code. `words` are what follows the program's name.
int Run(const std::vector<std::string>& words, Memory* memory);

}  // namespace gyre::cli
