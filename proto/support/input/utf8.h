// Checks of UTF-8 text. Pure functions.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string_view>

namespace gyre {

// The length of the first character of `rest`, or 0 if it is not valid UTF-8. REQUIRES: `rest` is not empty.
inline size_t Utf8SequenceBytes(std::string_view rest) {
  const auto at = [&](size_t i) { return static_cast<uint8_t>(rest[i]); };
  const uint8_t lead = at(0);
  if (lead < 0x80) return 1;
  const size_t bytes = lead >= 0xf0 ? 4 : lead >= 0xe0 ? 3 : 2;
  if (lead < 0xc2 || lead > 0xf4 || rest.size() < bytes) return 0;
  for (size_t i = 1; i < bytes; ++i) {
    if ((at(i) & 0xc0) != 0x80) return 0;
  }
  // Overlong forms, surrogates, and what lies beyond the last code point.
  const uint8_t second = at(1);
  if ((lead == 0xe0 && second < 0xa0) || (lead == 0xed && second > 0x9f)) return 0;
  if ((lead == 0xf0 && second < 0x90) || (lead == 0xf4 && second > 0x8f)) return 0;
  return bytes;
}

inline bool IsUtf8(std::string_view bytes) {
  while (!bytes.empty()) {
    const size_t sequence = Utf8SequenceBytes(bytes);
    if (sequence == 0) return false;
    bytes.remove_prefix(sequence);
  }
  return true;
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
