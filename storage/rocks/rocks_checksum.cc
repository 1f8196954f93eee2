// RocksDB's checksums, CRC-32C, by the instruction that processors have for them.
//
// Debian builds RocksDB for processors without it, and that is chosen when it is compiled, not when it runs:
// the sums of its log cost a tenth of the processor that a put of 1 MiB takes, and a fiftieth of that of a
// small one. The linker puts this function in the place of RocksDB's (CMakeLists.txt, --wrap).
#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <isa-l/crc.h>

extern "C" uint32_t __wrap__ZN7rocksdb6crc32c6ExtendEjPKcm(uint32_t checksum, const char* data, size_t size) {
  constexpr size_t kPiece = 1 << 30;  // the library counts in int
  // The library only reads, although its type does not say so.
  auto* at = reinterpret_cast<unsigned char*>(const_cast<char*>(data));
  uint32_t register_bits = ~checksum;
  while (size > 0) {
    const size_t piece = std::min(size, kPiece);
    register_bits = crc32_iscsi(at, static_cast<int>(piece), register_bits);
    at += piece;
    size -= piece;
  }
  return ~register_bits;
}
