// The text form of tokens, ids and digests.
#pragma once

#include <cstdint>
#include <string>

namespace gyre {

// Sixteen lower-case hexadecimal digits.
inline std::string ToHex(uint64_t value) {
  std::string text(16, '0');
  for (size_t i = text.size(); i-- > 0; value >>= 4) text[i] = "0123456789abcdef"[value & 0xf];
  return text;
}

}  // namespace gyre
