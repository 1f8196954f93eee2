// The pieces of all stored formats: LEB128 varints, and bytes after their length.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "storage/format/bytes.h"

namespace gyre::dynamodb {

inline void AppendCount(uint64_t count, std::string& out) {
  for (; count >= 0x80; count >>= 7) out += static_cast<char>(count | 0x80);
  out += static_cast<char>(count);
}

inline void AppendBytes(std::string_view bytes, std::string& out) {
  AppendCount(bytes.size(), out);
  out += bytes;
}

// Reads one byte, and fails `in` if it is above `last`.
template <typename Enum>
Enum ReadEnum(ByteReader& in, Enum last) {
  const uint8_t byte = in.Byte();
  return in.Expect(byte <= static_cast<uint8_t>(last)) ? static_cast<Enum>(byte) : last;
}

}  // namespace gyre::dynamodb
