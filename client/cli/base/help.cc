// Keeps each command's explanation with the command.
#include "client/cli/base/help.h"

#include <CLI/CLI.hpp>
#include <memory>

namespace gyre::cli {
namespace {

// The formatter is the only object that the parser lets us attach to a command.
struct AttachedExplanation : CLI::Formatter {
  const CLI::App* owner = nullptr;  // Subcommands inherit the formatter, but not the explanation.
  Explanation explanation;
};

}  // namespace

void Explain(CLI::App& command, std::string details, std::vector<Example> examples) {
  const auto attached = std::make_shared<AttachedExplanation>();
  attached->owner = &command;
  attached->explanation = {std::move(details), std::move(examples)};
  command.formatter(attached);
}

const Explanation& ExplanationOf(const CLI::App& command) {
  static const Explanation kNone;
  const auto* attached = dynamic_cast<const AttachedExplanation*>(command.get_formatter().get());
  return attached != nullptr && attached->owner == &command ? attached->explanation : kNone;
}

}  // namespace gyre::cli
