// Marks words before CLI11 sees them, and removes the marks before a command does.
#include "client/cli/literal_words.h"

#include "client/cli/base/options.h"

namespace gyre::cli {
namespace {

constexpr char kLiteralMark = '\x01';

bool NeedsMark(const std::string& word) {
  if (word.ends_with(kLiteralMark) || (word.starts_with("--") && word.ends_with('='))) return true;
  if constexpr (CLI11_VERSION_MAJOR == 2 && CLI11_VERSION_MINOR <= 1) return false;
  return word.ends_with(']');
}

void UnmarkInOptionsOf(CLI::App& command) {
  for (CLI::Option* option : OwnOptions(command)) {
    const bool is_flag = option->get_items_expected_max() == 0;
    option->transform([is_flag](std::string word) {  // it runs before the option's checks
      if (word.ends_with(kLiteralMark)) word.pop_back();
      if (is_flag && word.empty()) throw CLI::ValidationError("takes no value, so leave out the =");
      return word;
    });
  }
  for (CLI::App* below : command.get_subcommands([](CLI::App*) { return true; })) UnmarkInOptionsOf(*below);
}

}  // namespace

void KeepLiteral(CLI::App& app, std::vector<std::string>& words) {
  bool marked = false;
  for (std::string& word : words) {
    if (!NeedsMark(word)) continue;
    word += kLiteralMark;
    marked = true;
  }
  if (marked) UnmarkInOptionsOf(app);
}

std::string WithoutMarks(std::string message) {
  std::erase(message, kLiteralMark);
  return message;
}

}  // namespace gyre::cli
