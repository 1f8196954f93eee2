// Checksums are those that the library gives on any processor.
#include "storage/format/xxh3.h"

#include <gtest/gtest.h>
#include <random>
#include <string>
#include <string_view>

#include "storage/format/bytes.h"
#include "storage/format/record_codec.h"

// Where they name the functions that choose by the processor.
#undef XXH3_64bits
#undef XXH3_128bits

namespace gyre {
namespace {

// Vector instructions take over beyond 240 bytes, and work on stripes of 64 and blocks of 1,024.
TEST(Xxh3, ChecksumsAndRowHashesAreThoseOfThePlainFunctions) {
  std::mt19937 random(1);
  std::string all(1 << 20, '\0');
  for (char& byte : all) byte = static_cast<char>(random());
  for (size_t size = 0; size < all.size() - 64; size += size < 2200 ? 1 : size / 3) {
    const std::string_view bytes = std::string_view(all).substr(size % 64, size);
    ByteWriter checked(size + kChecksumBytes);
    checked.Bytes(bytes);
    const std::string finished = checked.Finish();
    ASSERT_EQ(ByteReader(std::string_view(finished).substr(size)).Fixed64(), XXH3_64bits(bytes.data(), size))
        << size;

    ByteWriter row(4 + 3 + size);
    row.Fixed32(3);
    row.Bytes("key");
    row.Bytes(bytes);
    const std::string whole = row.Take();
    const XXH128_hash_t plain = XXH3_128bits(whole.data(), whole.size());
    const RowHash hash = HashRow("key", bytes);
    ASSERT_EQ(hash.high, plain.high64) << size;
    ASSERT_EQ(hash.low, plain.low64) << size;
  }
}

}  // namespace
}  // namespace gyre
