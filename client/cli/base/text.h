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

#include "gyre/types.h"
#include "proto/support/input/utf8.h"
#include "proto/support/numbers/number_text.h"
#include "ring/hex.h"

namespace gyre::cli {

// "one", "quorum", "all" or a number, also one that no keyspace can have: that is for the server to say.
std::optional<Replicas> ParseReplicas(std::string_view text);
std::string ToText(const Replicas& replicas);

// "500ms", "5s", "2m", "1h", "7d".
std::optional<std::chrono::milliseconds> ParseDuration(std::string_view text);

// Without empty parts.
std::vector<std::string> SplitList(std::string_view text);

std::string ToBase64(std::string_view bytes);
std::optional<std::string> FromBase64(std::string_view text);

// The inverse of ToHex: takes exactly sixteen hexadecimal digits.
std::optional<uint64_t> FromHex(std::string_view text);

// Adds `bytes` as NAME when they are valid UTF-8, else as NAME_base64.
void AddBytes(nlohmann::ordered_json& object, const std::string& name, const std::string& bytes);

// Adds what `gyre get -o json` says of a key.
void AddKeyState(nlohmann::ordered_json& object, const std::string& key, const GetResult& state);

struct RowValue {
  std::string bytes;
  std::optional<uint64_t> expires_at_ms = {};  // since 1970; 0: never; unset: as the keyspace says
};
// A line of `gyre export`: {"key","value","expires_at"}, siblings as "values":[{"value","expires_at"},...];
// no values: the key alone.
nlohmann::ordered_json RowJson(const std::string& key, const std::vector<RowValue>& values);

// For a terminal, which would obey control characters. They are written as \x1b, or from U+007F on as \u009b,
// and so are bytes that are no UTF-8. `keeps_layout`: line ends and tabs stay as they are.
std::string Escaped(std::string_view text, bool keeps_layout);

// A key as a column of a table: what would break the line or the terminal is escaped.
std::string ShownKey(const std::string& key);

// Quoted for sh, if it needs that.
std::string AsShellWord(const std::string& text);

}  // namespace gyre::cli
