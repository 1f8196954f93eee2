// Looks for what was meant in the tree of commands.
#include "client/cli/meant.h"

#include <CLI/CLI.hpp>
#include <string_view>
#include <vector>

#include "client/cli/base/options.h"
#include "proto/support/input/nearest.h"

namespace gyre::cli {
namespace {

// What others call commands. `meant` is what follows the commands before the unknown one; the first that is
// there counts.
struct Synonym {
  std::string_view typed;
  std::string_view meant;
};
constexpr Synonym kSynonyms[] = {
    {"ls", "scan"},     {"list", "scan"},     {"keys", "scan"},  {"set", "put"},
    {"write", "put"},   {"read", "get"},      {"cat", "get"},    {"del", "delete"},
    {"rm", "delete"},   {"remove", "delete"}, {"ls", "list"},    {"rm", "drop"},
    {"delete", "drop"}, {"remove", "drop"},   {"rm", "remove"},  {"delete", "remove"},
    {"add", "create"},  {"new", "create"},    {"create", "add"}, {"nodes", "cluster status"},
};

// Other stores have commands for these changes of the members. Here they are options of a plan.
constexpr Synonym kMemberChanges[] = {{"add", "--add"},
                                      {"join", "--add"},
                                      {"remove", "--remove"},
                                      {"leave", "--remove"},
                                      {"decommission", "--remove"},
                                      {"replace", "--replace"}};

const CLI::App& RootOf(const CLI::App& command) {
  const CLI::App* root = &command;
  while (root->get_parent() != nullptr) root = root->get_parent();
  return *root;
}

// All commands below `app`, those nearest to it first.
std::vector<const CLI::App*> AllBelow(const CLI::App& app) {
  std::vector<const CLI::App*> all = CommandsOf(app);
  for (size_t i = 0; i < all.size(); ++i) {
    const std::vector<const CLI::App*> below = CommandsOf(*all[i]);
    all.insert(all.end(), below.begin(), below.end());
  }
  return all;
}

std::string Ask(const std::string& meant) { return " (did you mean " + meant + "?)"; }

}  // namespace

std::vector<const CLI::App*> CommandsOf(const CLI::App& app) {
  return app.get_subcommands([](const CLI::App*) { return true; });
}

std::string PathOf(const CLI::App& command) {
  if (command.get_parent() == nullptr) return "";
  const std::string before = PathOf(*command.get_parent());
  return before + (before.empty() ? "" : " ") + command.get_name();
}

std::string CommandMeant(const CLI::App& parent, const std::string& word) {
  const std::string path = PathOf(parent);
  const std::string before = path.empty() ? "" : path + " ";
  for (const Synonym& change : kMemberChanges) {
    if (change.typed == word && (path == "cluster" || path == "node"))
      return Ask("cluster plan " + std::string(change.meant));
  }
  for (const Synonym& synonym : kSynonyms) {
    if (synonym.typed != word) continue;
    for (const CLI::App* command : AllBelow(parent)) {
      if (PathOf(*command) == before + std::string(synonym.meant)) return Ask(PathOf(*command));
    }
  }
  for (const CLI::App* command : AllBelow(RootOf(parent))) {
    if (command->get_name() == word) return Ask(PathOf(*command));
  }
  std::vector<std::string_view> names;
  for (const CLI::App* command : CommandsOf(parent)) names.push_back(command->get_name());
  const std::string nearest(Nearest(word, names));
  return nearest.empty() ? "" : Ask(before + nearest);
}

std::string OptionMeant(const CLI::App& command, const std::string& option) {
  constexpr size_t kOthersMax = 3;
  const std::string name = option.substr(0, option.find('='));
  std::vector<std::string> others;
  for (const CLI::App* other : AllBelow(RootOf(command))) {
    if (HasOwnOption(*other, name) && others.size() < kOthersMax) others.push_back(PathOf(*other));
  }
  if (!others.empty()) {
    std::string text = others.front();
    for (size_t i = 1; i < others.size(); ++i) text += (i + 1 == others.size() ? " and " : ", ") + others[i];
    return " (" + text + (others.size() == 1 ? " takes it)" : " take it)");
  }
  std::vector<std::string> own;
  for (const CLI::App* each = &command; each != nullptr; each = each->get_parent()) {
    for (const CLI::Option* known : OwnOptions(*each)) {
      for (const std::string& long_name : known->get_lnames()) own.push_back("--" + long_name);
    }
  }
  const std::vector<std::string_view> names(own.begin(), own.end());
  const std::string nearest(Nearest(name, names));
  return nearest.empty() ? "" : Ask(nearest);
}

}  // namespace gyre::cli
