// Reading JSON that anybody may have written: bounded, and without the library's conversions between kinds.
#pragma once

#include <absl/status/statusor.h>
#include <cstddef>
#include <limits>
#include <nlohmann/json.hpp>
#include <string>
#include <string_view>
#include <type_traits>

namespace gyre::backup {

using Json = nlohmann::ordered_json;

// What a document may have at most.
struct JsonLimits {
  size_t bytes = size_t{64} << 20;
  size_t depth = 16;          // of objects and arrays; to copy or print it takes a stack as deep
  size_t values = 2'000'000;  // of all kinds, at any depth: each takes some 50 bytes of memory
};

// One document of UTF-8, in time linear to its length; a byte order mark and Windows line ends are fine.
// INVALID_ARGUMENT says where (line and column) and what is wrong: no JSON, a name twice in one object, or
// one of the limits.
absl::StatusOr<Json> ParseJson(std::string_view text, const JsonLimits& limits = {});

// Thrown while something is read, and caught by who reads it: what it says is not of the right kind.
struct Wrong {
  std::string what;
};

// Throws Wrong when `text` is no object, or one that is deeper than any of ours.
Json ParseObject(std::string_view text);

template <typename T>
T Take(const Json& object, const char* name) {
  const auto found = object.find(name);
  if (found == object.end()) throw Wrong{std::string("a line lacks \"") + name + "\""};
  // The library would make a number of any other that fits, or does not.
  if constexpr (std::is_unsigned_v<T> && !std::is_same_v<T, bool>) {
    if (!found->is_number_unsigned() || found->get<uint64_t>() > std::numeric_limits<T>::max()) {
      throw Wrong{std::string("\"") + name + "\" is out of range"};
    }
  }
  try {
    return found->get<T>();
  } catch (const Json::exception&) {
    throw Wrong{std::string("\"") + name + "\" has the wrong type"};
  }
}

// A number that is written as 16 hexadecimal digits.
uint64_t TakeHex(const Json& object, const char* name);

// The line that ends a file of JSON lines. `sha256` is of all before it.
std::string ChecksumLine(std::string_view sha256);

}  // namespace gyre::backup
