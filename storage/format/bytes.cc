// The pieces of our formats.
#include "storage/format/bytes.h"

#include <bit>
#include <cstring>
#include <utility>

#include "storage/format/xxh3.h"

namespace gyre {

size_t VarintBytes(uint64_t value) { return (static_cast<size_t>(std::bit_width(value | 1)) + 6) / 7; }

size_t VectorBytes(const VersionVector& vector) {
  size_t bytes = VarintBytes(vector.entries().size());
  for (const VersionVector::Entry& entry : vector.entries()) {
    bytes += 8 + VarintBytes(entry.actor.incarnation) + 8;
  }
  return bytes;
}

void ByteWriter::Fixed32(uint32_t value) {
  value = BigEndian(value);
  out_.append(reinterpret_cast<const char*>(&value), sizeof value);
}

void ByteWriter::Fixed64(uint64_t value) {
  value = BigEndian(value);
  out_.append(reinterpret_cast<const char*>(&value), sizeof value);
}

void ByteWriter::Varint(uint64_t value) {
  for (; value >= 0x80; value >>= 7) Byte(static_cast<uint8_t>(value) | 0x80);
  Byte(static_cast<uint8_t>(value));
}

void ByteWriter::Vector(const VersionVector& vector) {
  Varint(vector.entries().size());
  for (const VersionVector::Entry& entry : vector.entries()) {
    Fixed64(entry.actor.node);
    Varint(entry.actor.incarnation);
    Fixed64(entry.counter.bits());
  }
}

std::string ByteWriter::Finish() {
  Fixed64(XXH3_64bits(out_.data(), out_.size()));
  return std::move(out_);
}

uint64_t ByteReader::LongVarint(uint8_t first) {
  uint64_t value = first & 0x7f;
  // A plain actor's incarnation has five bytes, and a put reads it dozens of times. So that length needs no
  // loop.
  uint32_t next = 0;
  if (rest_.size() >= sizeof next) std::memcpy(&next, rest_.data(), sizeof next);
  next = BigEndian(next);
  if ((next & 0x80808080) == 0x80808000 && (next & 0xff) != 0) {
    rest_.remove_prefix(sizeof next);
    return value | (next >> 24 & 0x7f) << 7 | (next >> 16 & 0x7f) << 14 | (next >> 8 & 0x7f) << 21 |
           uint64_t{next & 0x7f} << 28;
  }
  for (int shift = 7; shift < 64; shift += 7) {
    const uint8_t byte = Byte();
    const uint64_t bits = byte & 0x7f;
    const bool overflows = shift == 63 && bits > 1;
    const bool padded = byte == 0;
    if (!ok_ || overflows || padded) break;
    value |= bits << shift;
    if (byte < 0x80) return value;
  }
  Fail();
  return 0;
}

Timestamp ByteReader::Counter() {
  const Timestamp counter(Fixed64());
  if (counter.is_zero() || counter > kTimestampMax) Fail();
  return counter;
}

size_t ByteReader::Count(size_t item_bytes_min) {
  const uint64_t count = Varint();
  if (count <= rest_.size() / item_bytes_min) return count;
  Fail();
  return 0;
}

VersionVector ByteReader::Vector() {
  VersionVector vector;
  for (size_t left = Count(kActorEntryBytesMin); left > 0 && ok_; --left) {
    Dot highest;
    highest.actor.node = Fixed64();
    const uint64_t incarnation = Varint();
    highest.actor.incarnation = static_cast<uint32_t>(incarnation);
    highest.counter = Counter();
    const bool ascends = vector.empty() || vector.entries().back().actor < highest.actor;
    if (!ok_ || incarnation != highest.actor.incarnation || !ascends) {
      Fail();
      break;
    }
    vector.Add(highest);
  }
  return vector;
}

bool CheckAndStrip(std::string_view& bytes) {
  if (bytes.size() < kChecksumBytes) return false;
  const std::string_view body = bytes.substr(0, bytes.size() - kChecksumBytes);
  if (XXH3_64bits(body.data(), body.size()) != ByteReader(bytes.substr(body.size())).Fixed64()) return false;
  bytes = body;
  return true;
}

}  // namespace gyre
