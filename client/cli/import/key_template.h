// A key that is made of several fields of a row: "{customer}/{date}".
#pragma once

#include <absl/status/statusor.h>
#include <string>
#include <string_view>
#include <vector>

namespace gyre::cli {

struct KeyTemplate {
  struct Part {
    std::string field;
    std::string then = {};  // the text that follows it
  };
  std::string first = {};  // the text before the first field
  std::vector<Part> parts = {};

  // INVALID_ARGUMENT says what is wrong with `text`.
  static absl::StatusOr<KeyTemplate> Of(std::string_view text);
  bool Has(std::string_view field) const;
};

}  // namespace gyre::cli
