// Opens a file, a pipe or stdin as text.
#pragma once

#include "client/common/text/text_input.h"

namespace gyre::cli {

// As TextInput::Open. `path`: - is stdin. INVALID_ARGUMENT also if it cannot be opened.
absl::StatusOr<std::unique_ptr<TextInput>> OpenTextFile(const std::string& path, const std::string& encoding);

}  // namespace gyre::cli
