// The sections of a page of help, and the groups in which it lists commands.
#include "client/cli/help_page.h"

#include <CLI/CLI.hpp>
#include <absl/strings/str_join.h>
#include <absl/strings/str_replace.h>
#include <absl/strings/str_split.h>
#include <algorithm>

#include "client/cli/base/help.h"
#include "client/cli/base/options.h"
#include "client/cli/base/session.h"
#include "client/cli/base/terminal.h"
#include "client/cli/meant.h"

namespace gyre::cli {
namespace {

struct CommandGroup {
  const char* parent;
  const char* title;
  const char* commands;
};
// Commands that no group names are listed last.
constexpr CommandGroup kCommandGroups[] = {
    {"", "Key commands", "put get delete scan range watch add touch lock"},
    {"", "Data commands", "keyspace import export backups"},
    {"", "Cluster commands", "cluster node locate inspect console bench"},
    {"cluster", "Inspection commands", "status ring hints digests can-restart"},
    {"cluster", "Membership commands", "plan apply moves set-members claim-stop release-stop"},
    {"cluster", "Backup commands", "backup restore"},
    {"cluster", "Recovery commands", "repair give-up take-over accept-loss accept-damage"},
};

std::string FullNameOf(const CLI::App& command) {
  return command.get_parent() == nullptr ? "gyre" : "gyre " + PathOf(command);
}

std::string OptionSynopsis(const CLI::Option& option) {
  std::vector<std::string> names;
  for (const std::string& name : option.get_snames()) names.push_back("-" + name);
  for (const std::string& name : option.get_lnames()) names.push_back("--" + name);
  if (option.get_items_expected_max() == 0) return absl::StrJoin(names, ", ");
  const std::string type = option.get_type_name();  // The parser appends the choices, as ":{a,b}".
  return absl::StrJoin(names, ", ") + " " + type.substr(0, type.find(":{")) +
         (option.get_allow_extra_args() ? "..." : "");
}

std::string ArgumentSynopsis(const CLI::Option& argument) {
  if (!argument.get_option_text().empty()) return argument.get_option_text();
  const std::string name = argument.get_name(true) + (argument.get_items_expected_max() > 1 ? "..." : "");
  return argument.get_required() ? name : "[" + name + "]";
}

std::string HelpParagraphs(const std::string& text) {
  if (text.empty()) return "";
  std::string page = "\n";
  for (const std::string& line : std::vector<std::string>(absl::StrSplit(text, '\n')))
    page += (line.starts_with(' ') ? line : Wrapped(line)) + "\n";
  return page;
}

// Two columns, of which the first is at least `width` wide.
std::string HelpSection(const std::string& title, const std::vector<HelpEntry>& entries, size_t width = 0) {
  if (entries.empty()) return "";
  for (const HelpEntry& entry : entries) width = std::max(width, entry.name.size());
  const size_t indent = width + 4;
  std::string page = "\n" + title + ":\n";
  for (const HelpEntry& entry : entries)
    page +=
        Wrapped(std::string(indent, ' ') + entry.meaning, indent).replace(2, entry.name.size(), entry.name) +
        "\n";
  return page;
}

std::string CommandSections(const CLI::App& parent) {
  std::vector<HelpEntry> rest;
  size_t width = 0;
  for (const CLI::App* command : CommandsOf(parent)) {
    rest.push_back({command->get_name(), command->get_description()});
    width = std::max(width, command->get_name().size());
  }
  std::string page;
  for (const CommandGroup& group : kCommandGroups) {
    if (PathOf(parent) != group.parent) continue;
    std::vector<HelpEntry> listed;
    for (const absl::string_view name : absl::StrSplit(group.commands, ' ')) {
      const auto found = std::ranges::find(rest, std::string(name), &HelpEntry::name);
      if (found == rest.end()) continue;
      listed.push_back(*found);
      rest.erase(found);
    }
    page += HelpSection(group.title, listed, width);
  }
  return page + HelpSection(page.empty() ? "Commands" : "Other commands", rest, width);
}

std::string FurtherHelp(const CLI::App& command) {
  std::vector<HelpEntry> entries;
  if (!CommandsOf(command).empty())
    entries.push_back({FullNameOf(command) + " COMMAND --help", "A command's options and examples"});
  if (command.get_parent() != nullptr) {
    entries.push_back({"gyre --help", "Options of all commands, such as --endpoints, -k and -o json"});
  } else {
    for (const HelpTopic& topic : HelpTopics()) entries.push_back({"gyre help " + topic.name, topic.summary});
  }
  return HelpSection("More help", entries);
}

}  // namespace

std::string UsageOf(const CLI::App& command) {
  std::string usage = FullNameOf(command) + " [OPTIONS]";
  for (const CLI::Option* option : OwnOptions(command)) {
    if (option->get_positional()) {
      usage += " " + ArgumentSynopsis(*option);
    } else if (option->get_required()) {
      usage += " " + OptionSynopsis(*option);
    }
  }
  if (!CommandsOf(command).empty())
    usage += command.get_require_subcommand_min() > 0 ? " COMMAND" : " [COMMAND]";
  return usage;
}

std::vector<HelpEntry> ParametersOf(const CLI::App& command) {
  std::vector<HelpEntry> entries;
  for (const CLI::Option* option : OwnOptions(command)) {
    if (option == command.get_help_ptr()) continue;
    entries.push_back({option->get_positional() ? option->get_name(true) : OptionSynopsis(*option),
                       option->get_description()});
  }
  std::ranges::stable_partition(entries, [](const HelpEntry& entry) { return !entry.name.starts_with('-'); });
  return entries;
}

std::string ExamplesText(const CLI::App& command) {
  std::vector<std::string> texts;
  for (const Example& example : ExplanationOf(command).examples)
    texts.push_back("  # " + example.purpose + "\n  " +
                    absl::StrReplaceAll(example.commands, {{"\n", "\n  "}}) + "\n");
  return absl::StrJoin(texts, "\n");
}

std::string HelpPage(const CLI::App& command) {
  std::vector<HelpEntry> arguments;
  std::vector<HelpEntry> options;
  for (const HelpEntry& entry : ParametersOf(command))
    (entry.name.starts_with('-') ? options : arguments).push_back(entry);
  options.push_back({"-h, --help", "Show this help"});
  const std::string examples = ExamplesText(command);
  return command.get_description() + ".\n\nUsage: " + UsageOf(command) + "\n" +
         HelpParagraphs(ExplanationOf(command).details) + CommandSections(command) +
         HelpSection("Arguments", arguments) + HelpSection("Options", options) +
         (examples.empty() ? "" : "\nExamples:\n" + examples) + FurtherHelp(command);
}

std::string HelpPage(const HelpTopic& topic) {
  return HelpSection(topic.summary, topic.entries).substr(1) + HelpParagraphs(topic.remarks);
}

std::string HelpAsJson(const CLI::App& command) {
  Json json = {{"name", FullNameOf(command)},
               {"summary", command.get_description()},
               {"runs", command.get_require_subcommand_min() == 0},
               {"parameters", Json::object()},
               {"examples", Json::array()}};
  for (const HelpEntry& entry : ParametersOf(command)) json["parameters"][entry.name] = entry.meaning;
  for (const Example& example : ExplanationOf(command).examples)
    json["examples"].push_back({{"commands", example.commands}, {"given", example.given}});
  std::string lines = LineOf(json);
  for (const CLI::App* below : CommandsOf(command)) lines += HelpAsJson(*below);
  return lines;
}

}  // namespace gyre::cli
