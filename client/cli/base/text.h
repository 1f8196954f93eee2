// What people and scripts write on the command line, and byte strings in JSON.
#pragma once

#include <absl/status/statusor.h>
#include <chrono>
#include <cstdint>
#include <nlohmann/json.hpp>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "client/common/notation/notation.h"
#include "gyre/types.h"
#include "proto/support/numbers/number_input.h"
#include "proto/support/numbers/number_text.h"
#include "proto/support/text/utf8.h"
#include "ring/hex.h"
#include "ring/shell_word.h"

namespace gyre::cli {

using notation::AddBytes;
using notation::AddKeyState;
using notation::FromBase64;
using notation::ParseReplicas;
using notation::RowJson;
using notation::RowValue;
using notation::ToBase64;
using notation::ToText;

// Without empty parts.
std::vector<std::string> SplitList(std::string_view text);

// The inverse of ToHex: takes exactly sixteen hexadecimal digits.
std::optional<uint64_t> FromHex(std::string_view text);

// For a terminal, which would obey control characters. They are written as \x1b, or from U+007F on as \u009b,
// and so are bytes that are no UTF-8. `keeps_layout`: line ends and tabs stay as they are.
std::string Escaped(std::string_view text, bool keeps_layout);

// A key as a column of a table: what would break the line or the terminal is escaped.
std::string ShownKey(const std::string& key);

}  // namespace gyre::cli
