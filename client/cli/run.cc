// The program: its commands, what is wrong with what was typed, and the exit code.
#include "client/cli/run.h"

#include <CLI/CLI.hpp>
#include <algorithm>
#include <array>
#include <cerrno>
#include <csignal>
#include <cstdio>
#include <memory>
#include <poll.h>
#include <string_view>
#include <unistd.h>

#include "client/cli/base/completion.h"
#include "client/cli/base/help.h"
#include "client/cli/base/node_name.h"
#include "client/cli/base/options.h"
#include "client/cli/base/session.h"
#include "client/cli/globals.h"
#include "client/cli/help_page.h"
#include "client/cli/literal_words.h"
#include "client/cli/man_page.h"
#include "client/cli/meant.h"
#include "client/cli/profile_commands.h"
#include "client/cli/region_endpoints.h"
#include "gyre/version.h"

namespace gyre::cli {
namespace {

constexpr char kCommonTasks[] =
    "Where to start:\n"
    "  Check the cluster's health                gyre cluster status\n"
    "  Resolve conflicting values (siblings)     gyre help get\n"
    "  Start a node                              gyred --help\n"
    "  Add or remove a node, replace a dead one  gyre help cluster plan\n"
    "  Back up                                   gyre help cluster backup\n"
    "  Restore                                   gyre help cluster restore";
constexpr std::chrono::milliseconds kCompletionTimeout{2000};  // a person waits for it

// These run whatever is said of a cluster, also by a file of profiles that cannot be read.
constexpr std::string_view kWithoutCluster[] = {"completion", "help", "profile", "version"};

// As any program ends whose output goes to one that has read enough, such as head. (gRPC has the signal
// ignored.)
void EndIfNobodyReads() {
  pollfd output = {.fd = STDOUT_FILENO, .events = POLLOUT, .revents = 0};
  if (poll(&output, 1, 0) != 1 || (output.revents & POLLERR) == 0) return;
  std::signal(SIGPIPE, SIG_DFL);
  std::raise(SIGPIPE);
}

// --key is the file of a TLS key in all commands. After `import`, one with braces that is no file is a
// template. The words are reversed, as the parser wants them.
void PrepareWords(std::vector<std::string>& words) {
  const auto is_template = [](const std::string& text) {
    return text.contains('{') && access(text.c_str(), F_OK) != 0;
  };
  constexpr std::string_view kKey = "--key";
  const auto end = std::ranges::find(words, "--");
  for (auto word = std::find(words.begin(), end, "import"); word != end; ++word) {
    const bool apart = *word == kKey && word + 1 != words.end() && is_template(word[1]);
    if (apart || (word->starts_with("--key=") && is_template(word->substr(kKey.size() + 1))))
      word->insert(kKey.size(), "-template");
  }
  std::ranges::reverse(words);
}

// The tree of commands, over one session.
class Program {
 public:
  explicit Program(Session& session) : session_(session) {
    Explain(app_, kCommonTasks,
            {{"Write a key, and read it back",
              "gyre put greeting hello\n"
              "gyre get greeting"}});
    app_.require_subcommand(1);
    app_.set_version_flag("--version", std::string("gyre ") + kVersion, "Print the version");
    app_.fallthrough();  // inherited: global options may follow the command
    // Before any command runs, and before an error is told: both depend on it.
    app_.parse_complete_callback([this] {
      TakeGlobals();
      KeepToRegion();
    });
    AddKeyCommands(app_, session);
    AddLockCommand(app_, session);
    AddBulkCommands(app_, session);
    AddWatchCommand(app_, session);
    AddImportCommand(app_, session);
    AddBenchCommand(app_, session);
    AddClusterCommands(app_, session);
    AddKeyspaceCommands(app_, session);
    AddNodeCommands(app_, session);
    AddRepositoryCommands(app_, session);
    AddConsoleCommand(app_, session);
    AddShellCommand(app_, session);
    AddProfileCommands(app_, session, [this] { return globals_.given(); });
    AddCompletionCommand(app_, session);
    CLI::App* version = app_.add_subcommand("version", "Print the version");
    Explain(*version,
            "This is the version of the command line. gyre cluster status shows the version of each node.",
            {{"Print the version for a script", "gyre version -o json"}});
    version->callback([&session] {
      if (session.json) return session.Print(Json{{"version", kVersion}});
      session.Print(std::string("gyre ") + kVersion);
    });
    const auto words = std::make_shared<std::vector<std::string>>();
    CLI::App* help = app_.add_subcommand("help", "Explain a command or a topic");
    help->add_option("COMMAND", *words, "A command, or the topic exit-codes, environment or terms");
    Explain(*help, "",
            {{"Learn how to add or replace a node", "gyre help cluster plan"},
             {"List the exit codes", "gyre help exit-codes"}});
    help->callback([this, words] { Help(*words); });
  }

  CLI::App& app() { return app_; }

  absl::Status Check(std::vector<std::string> words) {
    PrepareWords(words);
    KeepLiteral(app_, words);
    app_.parse_complete_callback([this] {
      TakeGlobals();
      throw CLI::Success();  // before any command runs
    });
    try {
      app_.parse(words);
    } catch (const CLI::Success&) {
    } catch (const CLI::ParseError& error) {
      return absl::InvalidArgumentError(WithoutMarks(error.what()));
    }
    return absl::OkStatus();
  }

  int Run(const std::vector<std::string>& typed) {
    std::vector<std::string> words = typed;
    PrepareWords(words);
    KeepLiteral(app_, words);
    try {
      app_.parse(words);
    } catch (const CLI::CallForHelp&) {
      if (!AsksForHelp(typed)) {
        return Refuse(
            "-h prints the help, and takes no value. Name a node with --endpoints, and put -- before a key "
            "or value that begins with -");
      }
      std::fputs(HelpPage(Deepest()).c_str(), stdout);
    } catch (const CLI::RuntimeError&) {
      return session_.exit_code;  // KeepToRegion has said why.
    } catch (const CLI::Success& version) {
      if (&Deepest() != &app_ && !Deepest().parse_order().empty())
        return Refuse("--version prints the version of gyre, and runs no command; see gyre " + HelpFor(""));
      return app_.exit(version);
    } catch (const CLI::ParseError& error) {
      session_.json = globals_.json();
      if (!session_.json && LacksCommand(error)) std::fputs((HelpPage(Deepest()) + "\n").c_str(), stderr);
      const std::string what = WithoutMarks(WhatIsWrong(error));
      session_.FailUsage(what + "; see gyre " + HelpFor(what));
    }
    if (std::fflush(stdout) != 0 || std::ferror(stdout) != 0) {
      const bool is_full = errno == ENOSPC || errno == EDQUOT;
      EndIfNobodyReads();
      session_.Fail(
          kOtherFailure, is_full ? "RESOURCE_EXHAUSTED" : "DATA_LOSS",
          is_full ? "cannot write the output, because its device is full" : "cannot write the output");
    }
    return session_.exit_code;
  }

 private:
  // The parser also finds -h in `put token -hX3k9` and in `-h HOST put a b`, which must not exit with 0.
  bool AsksForHelp(const std::vector<std::string>& words) const {
    if (std::ranges::count(words, "--help") > 0) return true;
    const std::string path = " " + PathOf(Deepest()) + " ";
    const auto is_command = [&](const std::string& word) { return path.contains(" " + word + " "); };
    const auto flag = std::ranges::find(words, "-h");
    return flag != words.end() && std::all_of(flag + 1, words.end(), is_command);
  }

  int Refuse(const std::string& why) {
    session_.json = globals_.json();
    session_.FailUsage(why);
    return session_.exit_code;
  }

  void TakeGlobals() {
    const std::string& command = app_.get_subcommands().front()->get_name();
    globals_.Take(session_, !std::ranges::contains(kWithoutCluster, command));
  }

  // Reads, writes, backups and restores find their region from any endpoint. The rest ask the endpoints.
  void KeepToRegion() {
    constexpr std::string_view kAskEndpoints[] = {"cluster",  "console", "inspect",
                                                  "keyspace", "locate",  "node"};
    const std::string& group = app_.get_subcommands().front()->get_name();
    if (session_.region.empty() || std::ranges::count(kAskEndpoints, group) == 0) return;
    const std::string& command = Deepest().get_name();
    if (group == "cluster" && (command == "backup" || command == "restore")) return;
    const bool claims = command == "claim-stop";
    if (claims && Deepest().count("--self") > 0) return;  // The endpoint names the node that stops.
    auto endpoints = EndpointsInRegion(session_);
    if (!endpoints.ok()) {
      // A hook may stop its node after claim-stop's exit code 5.
      claims ? session_.FailHere(endpoints.status()) : session_.Fail(endpoints.status(), Effect::kRead);
      throw CLI::RuntimeError();
    }
    session_.endpoints = *std::move(endpoints);
  }

  // As in `gyre` or `gyre cluster` alone.
  bool LacksCommand(const CLI::ParseError& error) const {
    return error.get_name() == "RequiredError" && Deepest().get_require_subcommand_min() > 0 &&
           app_.remaining(true).empty();
  }

  std::string WhatIsWrong(const CLI::ParseError& error) {
    if (LacksCommand(error)) return "a command is required";
    std::vector<std::string> unknown = app_.remaining(true);
    // The parser lists "--" among the words that it does not know.
    const bool options_ended = std::erase(unknown, "--") > 0;
    const CLI::App& command = Deepest();
    if (unknown.empty()) {
      const std::string what = error.what();
      if (error.get_name() == "ArgumentMismatch") {
        const std::string option = what.substr(0, what.find(':'));
        if (what.ends_with(" missing")) return option + " needs a value";
        if (what.contains("At Most 1 ")) return option + " may be given only once";
      }
      const bool a_field = what.starts_with("--ca") && HasOwnOption(command, "--key-field");
      return what + (a_field ? " (to name the key field, use --key-field)" : "");
    }
    const std::string& first = unknown.front();
    if (first.starts_with("--"))
      return "unknown option " + first.substr(0, first.find('=')) + OptionMeant(command, first);
    if (!options_ended && first.size() > 1 && first.starts_with('-')) return "unknown option " + first;
    if (command.get_require_subcommand_min() > 0)
      return "unknown command \"" + first + "\"" + CommandMeant(command, first);
    return "unexpected argument \"" + first + "\"";
  }

  // Where more is said of an error. Messages begin with the option, or the variable, that is wrong.
  std::string HelpFor(const std::string& what) const {
    const std::string option = what.substr(0, what.find_first_of(":, "));
    const std::string path = PathOf(Deepest());
    const bool global =
        option.starts_with("GYRE_") || (option.starts_with("--") && !HasOwnOption(Deepest(), option));
    return global || path.empty() ? "--help" : path + " --help";
  }

  // The last command of the line that there is.
  const CLI::App& Deepest() const {
    const CLI::App* command = &app_;
    while (!command->get_subcommands().empty()) command = command->get_subcommands().front();
    return *command;
  }

  void Help(const std::vector<std::string>& words) {
    for (const HelpTopic& topic : HelpTopics()) {
      if (words != std::vector{topic.name}) continue;
      std::fputs(HelpPage(topic).c_str(), stdout);
      return;
    }
    const CLI::App* command = &app_;
    for (const std::string& word : words) {
      const std::vector<const CLI::App*> commands = CommandsOf(*command);
      const auto found = std::ranges::find(commands, word, &CLI::App::get_name);
      if (found == commands.end()) {
        return session_.FailUsage("unknown command \"" + word + "\"" + CommandMeant(*command, word) +
                                  "; see gyre --help");
      }
      command = *found;
    }
    std::fputs(HelpPage(*command).c_str(), stdout);
  }

  Session& session_;
  CLI::App app_{"Use and operate Gyre, a distributed key-value store", "gyre"};
  Globals globals_{app_};
};

// What the completion scripts call: candidates for the last word, one a line, each with its help behind a
// tab.
int PrintCandidates(const std::vector<std::string>& words) {
  for (const Candidate& one : CandidatesFor(words, nullptr)) {
    std::printf("%s%s%s\n", one.word.c_str(), one.help.empty() ? "" : "\t", one.help.c_str());
  }
  return kDone;
}

// `words` follow `gyre help`.
std::vector<Candidate> HelpCandidates(const CLI::App& app, const std::vector<std::string>& words) {
  std::vector<Candidate> candidates = Complete(app, words, {});
  std::erase_if(candidates,
                [](const Candidate& one) { return one.help.empty() || one.word.starts_with('-'); });
  for (const HelpTopic& topic : HelpTopics()) {
    if (words.size() == 1 && topic.name.starts_with(words.front()))
      candidates.push_back({topic.name, topic.summary});
  }
  return candidates;
}

}  // namespace

std::vector<Candidate> CandidatesFor(const std::vector<std::string>& words, const Memory* memory) {
  Session session;
  Program program(session);
  if (words.size() > 1 && words.front() == "help")
    return HelpCandidates(program.app(), {words.begin() + 1, words.end()});
  const auto ask = [&words]() -> absl::StatusOr<ClusterInfo> {
    std::vector<std::string> asking = {"scan"};
    for (const std::string flag : {"--endpoints", "--profile", "--ca", "--cert", "--key"}) {
      if (const std::string value = ValueIn(words, {flag}); !value.empty())
        asking.push_back(flag + "=" + value);
    }
    Session asked;
    if (const absl::Status status = Program(asked).Check(asking); !status.ok()) return status;
    return AdminClient(asked.endpoints, kCompletionTimeout, asked.tls).ClusterStatus();
  };
  return Complete(
      program.app(), words,
      {.keyspaces =
           [&ask] {
             std::vector<std::string> names;
             if (const auto info = ask(); info.ok()) {
               for (const KeyspaceInfo& keyspace : info->keyspaces) names.push_back(keyspace.name);
             }
             return names;
           },
       .nodes =
           [&ask] {
             const auto info = ask();
             return info.ok() ? WordsForNodes(*info) : std::vector<std::string>();
           },
       .profiles =
           [] {
             std::vector<std::string> names;
             if (const auto profiles = ReadProfiles(ProfilesPath()); profiles.ok()) {
               for (const auto& [name, profile] : profiles->by_name) names.push_back(name);
             }
             return names;
           },
       .keys = [memory] { return memory == nullptr ? std::vector<std::string>() : memory->keys(); }});
}

void AddCompletionCommand(CLI::App& app, Session& session) {
  CLI::App* completion = app.add_subcommand("completion", "Print the tab completion script for a shell");
  const auto shell = std::make_shared<std::string>();
  completion->add_option("SHELL", *shell, "One of bash, zsh and fish")
      ->required()
      ->check(CLI::IsMember({"bash", "zsh", "fish"}));
  Explain(*completion, "The script completes commands, options, keyspaces, nodes and profiles.",
          {{"Enable completion in this bash session; add the line to ~/.bashrc to keep it",
            "source <(gyre completion bash)"},
           {"Install it for fish",
            "mkdir -p ~/.config/fish/completions\n"
            "gyre completion fish > ~/.config/fish/completions/gyre.fish"}});
  completion->callback([&session, shell] { session.PrintBytes(CompletionScript(*shell)); });
}

absl::Status Check(const std::vector<std::string>& words) {
  Session session;
  return Program(session).Check(words);
}

int Run(const std::vector<std::string>& words, Memory* memory) {
  Session session;
  session.memory = memory;
  return Program(session).Run(words);
}

int Run(int argc, char** argv) {
  const std::vector<std::string> words(argv + 1, argv + argc);
  if (!words.empty() && words.front() == "__complete")
    return PrintCandidates({words.begin() + 1, words.end()});
  if (words.size() == 1 && (words[0] == "__man" || words[0] == "__help")) {  // for the build and the tests
    Session session;
    Program program(session);
    std::fputs((words[0] == "__man" ? ManPage(program.app()) : HelpAsJson(program.app())).c_str(), stdout);
    return kDone;
  }
  return Run(words, nullptr);
}

}  // namespace gyre::cli
