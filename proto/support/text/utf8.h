// Checks of UTF-8 text. Pure functions.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <string_view>
#include <utf8/unchecked.h>

namespace gyre {

inline bool IsUtf8(std::string_view bytes) {
  // Most text is ASCII, which the compiler checks many bytes at a time.
  uint8_t bits = 0;
  for (const char byte : bytes) bits |= static_cast<uint8_t>(byte);
  return bits < 0x80 || utf8::is_valid(bytes.begin(), bytes.end());
}

// The length of the first character of `rest`, or 0 if it is not valid UTF-8. REQUIRES: `rest` is not empty.
inline size_t Utf8SequenceBytes(std::string_view rest) {
  const char* next = rest.data();
  if (utf8::find_invalid(next, next + std::min<size_t>(rest.size(), 4)) == next) return 0;
  utf8::unchecked::next(next);
  return static_cast<size_t>(next - rest.data());
}

// An invalid text counts only up to its first invalid byte.
inline size_t CountCharacters(std::string_view text) {
  return static_cast<size_t>(
      utf8::unchecked::distance(text.begin(), utf8::find_invalid(text.begin(), text.end())));
}

// The longest valid beginning of `text` that has at most `bytes_max` bytes.
inline std::string_view Utf8Prefix(std::string_view text, size_t bytes_max) {
  text = text.substr(0, bytes_max);
  return {text.begin(), utf8::find_invalid(text.begin(), text.end())};
}

// Valid UTF-8 without control characters, which are U+0000 to U+001F and U+007F to U+009F.
inline bool IsPrintableUtf8(std::string_view bytes) {
  uint8_t previous = 0;
  for (const char each : bytes) {
    const auto byte = static_cast<uint8_t>(each);
    if (byte < 0x20 || byte == 0x7f || (previous == 0xc2 && byte < 0xa0)) return false;
    previous = byte;
  }
  return IsUtf8(bytes);
}

}  // namespace gyre
