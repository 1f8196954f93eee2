// Writes the tree of commands as a manual page.
#include "client/cli/man_page.h"

#include <CLI/CLI.hpp>
#include <absl/strings/ascii.h>
#include <absl/strings/str_replace.h>
#include <absl/strings/str_split.h>

#include "client/cli/base/help.h"
#include "client/cli/help_page.h"
#include "client/cli/meant.h"
#include "gyre/version.h"

namespace gyre::cli {
namespace {

// Text of a page: a backslash, a leading dot or quote, and a hyphen mean something to man.
std::string Escape(const std::string& text) {
  std::string escaped;
  for (const char c : text) {
    if (c == '\\') {
      escaped += "\\e";
    } else if (c == '-') {
      escaped += "\\-";
    } else if (c == '\'') {
      escaped += "\\(aq";  // A curly quote would break a copied example.
    } else if (c == '.' && (escaped.empty() || escaped.back() == '\n')) {
      escaped += std::string("\\&") + c;
    } else {
      escaped += c;
    }
  }
  return escaped;
}

std::string ManEntries(const std::vector<HelpEntry>& entries) {
  std::string page;
  for (const HelpEntry& entry : entries)
    page += ".TP\n\\fB" + Escape(entry.name) + "\\fR\n" + Escape(entry.meaning) + "\n";
  return page;
}

std::string ManParagraphs(const std::string& text) {
  std::string page;
  for (const std::string& line : std::vector<std::string>(absl::StrSplit(text, '\n', absl::SkipEmpty())))
    page += line.starts_with(' ') ? ".nf\n" + Escape(line) + "\n.fi\n" : ".PP\n" + Escape(line) + "\n";
  return page;
}

std::string ManBody(const CLI::App& command) {
  const std::string examples = ExamplesText(command);
  return Escape(command.get_description()) + ".\n" + ManParagraphs(ExplanationOf(command).details) +
         ManEntries(ParametersOf(command)) +
         (examples.empty() ? "" : ".PP\n.nf\n" + Escape(examples) + ".fi\n");
}

std::string ManCommandsBelow(const CLI::App& parent) {
  std::string page;
  for (const CLI::App* command : CommandsOf(parent))
    page += ".SS \"" + Escape(UsageOf(*command)) + "\"\n" + ManBody(*command) + ManCommandsBelow(*command);
  return page;
}

}  // namespace

std::string ManPage(const CLI::App& app) {
  std::string page = ".TH GYRE 1 \"\" \"gyre " + std::string(kVersion) + "\" \"Gyre\"\n";
  page += ".SH NAME\ngyre \\- command line of the Gyre key\\-value store\n";
  page += ".SH SYNOPSIS\n\\fBgyre\\fR [\\fIOPTIONS\\fR] \\fICOMMAND\\fR ...\n";
  page += ".SH DESCRIPTION\n.ad l\n.nh\n" + ManBody(app) + ".SH COMMANDS\n" + ManCommandsBelow(app);
  for (const HelpTopic& topic : HelpTopics()) {
    const std::string title = absl::AsciiStrToUpper(absl::StrReplaceAll(topic.name, {{"-", " "}}));
    page += ".SH \"" + title + "\"\n" + ManEntries(topic.entries) + ManParagraphs(topic.remarks);
  }
  return page + ".SH \"SEE ALSO\"\ngyred(8)\n";
}

}  // namespace gyre::cli
