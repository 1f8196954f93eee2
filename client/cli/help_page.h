// Lays out the help of a command. The manual page and the reference are made of the same parts.
#pragma once

#include <string>
#include <vector>

namespace CLI {
class App;
}

namespace gyre::cli {

struct HelpEntry {
  std::string name;  // Such as "KEY" or "-k, --keyspace NAME".
  std::string meaning;
};

// Such as "gyre put [OPTIONS] KEY [VALUE]".
std::string UsageOf(const CLI::App& command);

// The command's own arguments, and then its options without --help.
std::vector<HelpEntry> ParametersOf(const CLI::App& command);

// The command's examples as a shell script, each line indented by two spaces. Empty if it has none.
std::string ExamplesText(const CLI::App& command);

// What `--help` prints, in lines of at most kTerminalColumns.
std::string HelpPage(const CLI::App& command);

// A page of `gyre help` that is not about a command.
struct HelpTopic {
  std::string name;
  std::string summary;
  std::vector<HelpEntry> entries;
  std::string remarks;
};
const std::vector<HelpTopic>& HelpTopics();
std::string HelpPage(const HelpTopic& topic);

// The help of `command` and of all below it, as one JSON object per line. Tests read it; it may change.
std::string HelpAsJson(const CLI::App& command);

}  // namespace gyre::cli
