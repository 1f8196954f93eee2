// Our checksums in the place of RocksDB's are the same, or no store of before would open.
#include <cstdint>
#include <gtest/gtest.h>
#include <random>
#include <string>
#include <string_view>

// What RocksDB calls, which the linker gives to us, and what it would have called without that.
namespace rocksdb::crc32c {
uint32_t Extend(uint32_t checksum, const char* data, size_t size);
}
extern "C" uint32_t __real__ZN7rocksdb6crc32c6ExtendEjPKcm(uint32_t checksum, const char* data, size_t size);
extern "C" uint32_t __wrap__ZN7rocksdb6crc32c6ExtendEjPKcm(uint32_t checksum, const char* data, size_t size);

namespace gyre {
namespace {

uint32_t Ours(uint32_t before, std::string_view data) {
  return rocksdb::crc32c::Extend(before, data.data(), data.size());
}

TEST(RocksChecksum, TakesThePlaceOfTheLibrarys) {
  // Through memory: compilers know that two names are two functions, and do not look.
  uint32_t (*volatile called)(uint32_t, const char*, size_t) = &rocksdb::crc32c::Extend;
  EXPECT_TRUE(called == &__wrap__ZN7rocksdb6crc32c6ExtendEjPKcm);
}

// The check value of CRC-32C in the catalogues, and those of RFC 3720, B.4.
TEST(RocksChecksum, IsCrc32c) {
  EXPECT_EQ(Ours(0, "123456789"), 0xe3069283u);
  EXPECT_EQ(Ours(0, std::string(32, '\0')), 0x8a9136aau);
  EXPECT_EQ(Ours(0, std::string(32, '\xff')), 0x62a8ab43u);
  EXPECT_EQ(Ours(0, ""), 0u);
}

TEST(RocksChecksum, EqualsTheLibrarysOfAnyBytesAtAnyPlaceAfterAnyOthers) {
  std::mt19937 random(1);
  std::string bytes(5'000, '\0');
  for (char& byte : bytes) byte = static_cast<char>(random());
  for (int i = 0; i < 20'000; ++i) {
    const size_t from = random() % bytes.size();
    const std::string_view data =
        std::string_view(bytes).substr(from, random() % (i % 2 == 0 ? 40 : bytes.size()));
    const uint32_t before = i % 3 == 0 ? 0 : random();
    ASSERT_EQ(Ours(before, data), __real__ZN7rocksdb6crc32c6ExtendEjPKcm(before, data.data(), data.size()))
        << data.size() << " bytes from " << from << " after " << before;
  }
}

}  // namespace
}  // namespace gyre
