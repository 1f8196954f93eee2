// The pieces of all stored formats: LEB128 varints, and bytes behind their length.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

namespace gyre::dynamodb {

inline void AppendCount(uint64_t count, std::string& out) {
  for (; count >= 0x80; count >>= 7) out += static_cast<char>(count | 0x80);
  out += static_cast<char>(count);
}

inline void AppendBytes(std::string_view bytes, std::string& out) {
  AppendCount(bytes.size(), out);
  out += bytes;
}

// After a fault it returns zeros and empty strings, so a decoder needs to ask `ok` only at its end.
class ByteReader {
 public:
  explicit ByteReader(std::string_view bytes) : rest_(bytes) {}

  std::string_view Take(uint64_t bytes) {
    if (!Expect(bytes <= rest_.size())) return {};
    const std::string_view taken = rest_.substr(0, bytes);
    rest_.remove_prefix(bytes);
    return taken;
  }
  uint8_t Byte() { return Expect(!rest_.empty()) ? static_cast<uint8_t>(Take(1)[0]) : 0; }
  // Only the shortest form of a number is taken.
  uint64_t Count() {
    uint64_t count = 0;
    for (int shift = 0;; shift += 7) {
      const uint8_t byte = Byte();
      if (!Expect((byte != 0 || shift == 0) && (shift < 63 || byte == 1))) return 0;
      count |= uint64_t{byte & 0x7fU} << shift;
      if (byte < 0x80) return count;
    }
  }
  std::string_view Bytes() { return Take(Count()); }
  std::string_view Rest() { return Take(rest_.size()); }
  template <typename Enum>
  Enum UpTo(Enum last) {
    const uint8_t byte = Byte();
    return Expect(byte <= static_cast<uint8_t>(last)) ? static_cast<Enum>(byte) : last;
  }

  bool Expect(bool holds) { return ok_ = ok_ && holds; }
  bool ok() const { return ok_; }
  bool has_more() const { return ok_ && !rest_.empty(); }

 private:
  std::string_view rest_;
  bool ok_ = true;
};

}  // namespace gyre::dynamodb
