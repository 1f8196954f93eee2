// Names in braces, and the text between them.
#include "client/cli/import/key_template.h"

#include <algorithm>

namespace gyre::cli {

absl::StatusOr<KeyTemplate> KeyTemplate::Of(std::string_view text) {
  const auto wrong = [shown = std::string(text)](const char* what) {
    return absl::InvalidArgumentError("the key \"" + shown + "\" " + what +
                                      "; it is written like {customer}/{date}");
  };
  const auto take_to_brace = [&text] {
    const std::string_view taken = text.substr(0, text.find_first_of("{}"));
    text.remove_prefix(taken.size());
    return std::string(taken);
  };
  const auto take = [&text](char brace) {
    const bool there = text.starts_with(brace);
    if (there) text.remove_prefix(1);
    return there;
  };
  KeyTemplate key = {.first = take_to_brace()};
  while (!text.empty()) {
    const bool opened = take('{');
    std::string field = take_to_brace();
    if (!opened || !take('}')) return wrong("has a brace without its partner");
    if (field.empty()) return wrong("has braces without a name");
    if (!key.parts.empty() && key.parts.back().then.empty())
      return wrong("has nothing between two fields, so different rows could get one key");
    key.parts.push_back({std::move(field), take_to_brace()});
  }
  if (key.parts.empty()) return wrong("names no field");
  return key;
}

bool KeyTemplate::Has(std::string_view field) const {
  return std::ranges::count(parts, field, &Part::field) > 0;
}

}  // namespace gyre::cli
