// Writing and reading the pieces of our formats: big-endian integers, minimal varints, a checksum at the end.
#pragma once

#include <cassert>
#include <cstddef>
#include <cstdint>
#include <cstring>
#include <endian.h>
#include <string>
#include <string_view>
#include <utility>

#include "storage/causal/dot.h"

namespace gyre {

constexpr size_t kChecksumBytes = 8;
constexpr size_t kActorEntryBytesMin = 8 + 1 + 8;  // node, incarnation, counter

size_t VarintBytes(uint64_t value);

// To and from the order of the formats. Of a loop of shifts g++ does not make this one instruction.
inline uint32_t BigEndian(uint32_t value) { return htobe32(value); }
inline uint64_t BigEndian(uint64_t value) { return htobe64(value); }

// Appends to a string that it reserves once.
class ByteWriter {
 public:
  explicit ByteWriter(size_t bytes) { out_.reserve(bytes); }
  void Byte(uint8_t value) { out_.push_back(static_cast<char>(value)); }
  void Fixed32(uint32_t value);
  void Fixed64(uint64_t value);
  void Varint(uint64_t value);  // seven bits a byte, the lowest first; the high bit says that more follow
  void Bytes(std::string_view bytes) { out_.append(bytes); }
  void LengthPrefixed(std::string_view bytes) {
    Varint(bytes.size());
    Bytes(bytes);
  }
  void Vector(const VersionVector& vector);
  // Adds the checksum of all written so far. The writer is empty afterwards.
  std::string Finish();
  // The same without one, for what lies within something that has it.
  std::string Take() { return std::move(out_); }

 private:
  std::string out_;
};

size_t VectorBytes(const VersionVector& vector);  // what ByteWriter::Vector writes

// Reads from bytes that may hold anything. The first read that fails makes all later ones fail.
class ByteReader {
 public:
  explicit ByteReader(std::string_view bytes) : rest_(bytes) {}
  bool ok() const { return ok_; }
  bool AtEnd() const { return ok_ && rest_.empty(); }
  bool has_more() const { return ok_ && !rest_.empty(); }
  size_t left() const { return rest_.size(); }
  bool Fail() { return ok_ = false; }
  bool Expect(bool holds) { return ok_ = ok_ && holds; }  // fails unless `holds`; returns ok()

  // 0, empty or nothing when the bytes run out. Here, not in bytes.cc: every record that passes is read by
  // these, and a call for each byte was a twentieth of what a lane does.
  [[gnu::always_inline]] uint8_t Byte() {
    std::string_view bytes;
    return Take(1, bytes) ? static_cast<uint8_t>(bytes[0]) : 0;
  }
  uint32_t Fixed32() { return Fixed<uint32_t>(); }
  uint64_t Fixed64() { return Fixed<uint64_t>(); }
  // Fails unless it is the shortest form.
  uint64_t Varint() {
    const uint8_t first = Byte();
    return first < 0x80 ? first : LongVarint(first);
  }
  std::string_view Bytes(uint64_t size) {
    std::string_view bytes;
    Take(size, bytes);
    return bytes;
  }
  std::string_view LengthPrefixed() { return Bytes(Varint()); }
  std::string_view Rest() { return Bytes(left()); }
  Timestamp Counter();  // fails unless it is in [1, kTimestampMax]
  // A number of items of at least `item_bytes_min` each: fails when so many cannot follow.
  size_t Count(size_t item_bytes_min);
  // Fails unless the entries ascend by actor and no counter is 0.
  VersionVector Vector();

 private:
  bool Take(size_t size, std::string_view& taken) {
    if (!ok_ || size > rest_.size()) return Fail();
    taken = rest_.substr(0, size);
    rest_.remove_prefix(size);
    return true;
  }
  template <typename T>
  T Fixed() {
    std::string_view bytes;
    if (!Take(sizeof(T), bytes)) return 0;
    T value = 0;
    std::memcpy(&value, bytes.data(), sizeof value);
    return BigEndian(value);
  }
  uint64_t LongVarint(uint8_t first);

  std::string_view rest_;
  bool ok_ = true;
};

// Cuts the checksum off the end of `bytes`. False when it does not match, or there is none.
bool CheckAndStrip(std::string_view& bytes);

}  // namespace gyre
