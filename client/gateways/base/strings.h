// Builds the text of messages and responses.
#pragma once

#include <absl/strings/str_cat.h>
#include <string>
#include <string_view>
#include <type_traits>

#include "proto/support/text/utf8.h"

namespace gyre::gateway {

// Debian's Abseil has a string_view of its own, which its StrCat wants.
inline absl::string_view Piece(std::string_view text) { return {text.data(), text.size()}; }
template <typename T, typename = std::enable_if_t<!std::is_convertible_v<T, std::string_view>>>
T Piece(T number) {
  return number;
}

// Texts and numbers, one after the other.
template <typename... Parts>
std::string Join(const Parts&... parts) {
  return absl::StrCat(Piece(parts)...);
}

// What a client sent, for a message: in quotes, and cut between characters if it is long.
inline std::string Quoted(std::string_view text) {
  constexpr size_t kBytesMax = 300;
  if (text.size() <= kBytesMax) return Join("'", text, "'");
  return Join("'", Utf8Prefix(text, kBytesMax), "...'");
}

}  // namespace gyre::gateway
