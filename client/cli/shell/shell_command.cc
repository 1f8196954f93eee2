// shell: commands one after another, from a person or a script, with the causal context of each key
// remembered.
#include <CLI/CLI.hpp>
#include <csignal>
#include <cstdlib>
#include <memory>
#include <optional>
#include <unistd.h>

#include "client/cli/base/help.h"
#include "client/cli/base/input.h"
#include "client/cli/base/memory.h"
#include "client/cli/base/session.h"
#include "client/cli/base/text.h"
#include "client/cli/shell/shell_prompt.h"
#include "client/cli/shell/shell_script.h"
#include "client/cli/shell/shell_worker.h"
#include "client/cli/shell/words.h"
#include "proto/support/numbers/number_text.h"

namespace gyre::cli {
namespace {

constexpr char kHelp[] =
    R"(Type any command of gyre without its name: put KEY VALUE, get KEY, scan, cluster status, ...
  use KEYSPACE   Switch to another keyspace
  help COMMAND   Explain a command; --help lists them all
  exit           Leave the shell, as Ctrl-D does

Quotes, backslashes and # comments work as in sh, and a quote may span lines. Nothing is expanded.
There are no pipes or redirections: an unquoted ; | & or >, or a word starting with <, is refused.
Ctrl-C discards the line, or stops the running command.

get prints a newline after each value; use -o json for the exact bytes.
The shell remembers the context of each key that it reads or writes. A later put or delete replaces
only the values that the shell has seen, unless you give --context.)";

std::string HistoryPath() {
  const char* const home = std::getenv("HOME");
  return home == nullptr ? "" : std::string(home) + "/.gyre_history";
}

// What a person types is carried out by a process of its own, which Ctrl-C ends; a script is by this one, and
// Ctrl-C ends both.
class Shell {
 public:
  Shell(Session& session, bool stop_on_error) : session_(session), stop_on_error_(stop_on_error) {
    session_.memory = &memory_;  // for errors, which name the line
    if (isatty(STDIN_FILENO) == 1) {
      for (const int signal : {SIGINT, SIGQUIT}) std::signal(signal, SIG_IGN);
      prompt_.emplace(HistoryPath(), [this](const auto& words) { return Complete(words); });
    } else {
      KeepStdinForCommands();
    }
  }
  ~Shell() { session_.memory = nullptr; }
  Shell(const Shell&) = delete;
  Shell& operator=(const Shell&) = delete;

  void Run() {
    while (true) {
      absl::StatusOr<CommandWords> command = NextCommand();
      if (absl::IsCancelled(command.status())) continue;
      if (absl::IsOutOfRange(command.status())) {
        if (prompt_) session_.Print(std::string());  // the prompt's line ends here
        return;
      }
      // After a `use` that failed, the rest of a script would work on the wrong keyspace.
      const bool must_succeed = stop_on_error_ || (!prompt_ && command.ok() && command->BeginsWith("use"));
      if (!command.ok()) {
        session_.FailUsage(std::string(command.status().message()));
        if (!prompt_) return;
      } else if (!CarryOut(std::move(*command).Take())) {
        return;
      }
      if (!must_succeed || session_.exit_code == kDone) continue;
      const int code = session_.exit_code;
      session_.Fail(kOtherFailure, "ABORTED",
                    "stopping, because the command failed with exit code " + std::to_string(code));
      session_.exit_code = code;
      return;
    }
  }

 private:
  absl::StatusOr<std::string> NextLine(bool continues) {
    if (prompt_)
      return prompt_->Read(continues ? "> " : "gyre:" + ShownKey(session_.keyspace) + "> ", continues);
    absl::StatusOr<std::string> line = script_.Next();
    if (line.ok() && !told_of_encoding_ && !IsUtf8(*line)) {
      told_of_encoding_ = true;
      session_.Note("line " + std::to_string(script_.line()) +
                    " is not UTF-8, and its bytes are taken as they are; iconv -f WINDOWS-1252 converts a "
                    "script that is Latin-1");
    }
    return line;
  }

  // As the two. A command may take several lines.
  absl::StatusOr<CommandWords> NextCommand() {
    absl::StatusOr<std::string> line = NextLine(/*continues=*/false);
    if (!prompt_) memory_.line = script_.line();
    if (!line.ok()) return line.status();
    CommandWords command;
    for (size_t bytes = line->size(); command.Add(*line); bytes += 1 + line->size()) {
      if (bytes > ShellScript::kLineBytesMax)
        return absl::InvalidArgumentError("the command has more than " +
                                          ExactBytes(ShellScript::kLineBytesMax));
      line = NextLine(/*continues=*/true);
      if (absl::IsOutOfRange(line.status())) break;
      if (!line.ok()) return line.status();
    }
    return command;
  }

  // False when the shell is to end.
  bool CarryOut(const absl::StatusOr<std::vector<std::string>>& words) {
    if (!words.ok()) {
      session_.FailUsage(std::string(words.status().message()));
      return true;
    }
    if (words->empty()) return true;
    const std::string& name = words->front();
    if (name == "exit" || name == "quit") {
      if (words->size() == 1 || (words->size() == 2 && words->back() == "0")) return false;
      session_.FailUsage(name + " cannot set an exit code; the shell exits with that of its last command");
      return prompt_.has_value();  // A script must not run the commands after it.
    }
    if (name == "help" && words->size() == 1) {
      session_.Print(std::string(kHelp));
      session_.exit_code = kDone;
    } else if (name == "shell") {
      session_.FailUsage("already in gyre shell");
    } else if (name == "use" && words->size() != 2) {
      session_.FailUsage("use takes the name of one keyspace");
    } else if (name == "use") {
      session_.keyspace = (*words)[1];
      setenv("GYRE_KEYSPACE", session_.keyspace.c_str(), 1);
      session_.exit_code = kDone;
    } else {
      session_.exit_code = prompt_ ? worker_.Run(*words) : cli::Run(*words, &memory_);
      if (session_.exit_code > ShellWorker::kSignalled) session_.Print(std::string());  // its line ends here
    }
    return true;
  }

  std::vector<std::string> Complete(const std::vector<std::string>& words) {
    if (words.size() == 2 && words[0] == "use") return worker_.Complete({"-k", words[1]});
    std::vector<std::string> found = worker_.Complete(words);
    if (words.size() != 1) return found;
    for (const char* own : {"use", "help", "exit"}) {
      if (std::string_view(own).starts_with(words[0])) found.emplace_back(own);
    }
    return found;
  }

  Session& session_;
  const bool stop_on_error_;
  bool told_of_encoding_ = false;
  Memory memory_;
  ShellWorker worker_{memory_};
  ShellScript script_{STDIN_FILENO};
  std::optional<ShellPrompt> prompt_;  // unset: a script is read
};

}  // namespace

void AddShellCommand(CLI::App& app, Session& session) {
  CLI::App* shell =
      app.add_subcommand("shell", "Run commands interactively or from stdin, over one connection");
  const auto stop_on_error = std::make_shared<bool>(false);
  shell->add_flag("--stop-on-error", *stop_on_error, "Exit at the first command that fails");
  Explain(*shell,
          "Type commands without \"gyre\", one per line; \"help\" explains the quoting. The shell remembers "
          "the context of each key, so a put after a get replaces exactly the values that you saw. The exit "
          "code is that of the last command.",
          {{"Open a prompt with history and tab completion", "gyre shell"},
           {"Run a script", "printf 'put colour blue\\nget colour\\n' | gyre shell --stop-on-error"}});
  shell->callback([&session, stop_on_error] {
    session.export_globals();  // the commands find the shell's options in their environment
    Shell(session, *stop_on_error).Run();
  });
}

}  // namespace gyre::cli
