// zlib does the work.
#include "client/common/text/gzip.h"

#include <array>
#include <new>

namespace gyre {

Gzip::Gzip() {
  constexpr int kWithGzipHeader = 16;
  constexpr int kUsualMemoryLevel = 8;
  if (deflateInit2(&packer_, Z_DEFAULT_COMPRESSION, Z_DEFLATED, MAX_WBITS + kWithGzipHeader,
                   kUsualMemoryLevel, Z_DEFAULT_STRATEGY) != Z_OK) {
    throw std::bad_alloc();
  }
}

std::string Gzip::Run(std::string_view bytes, int flush) {
  std::string packed;
  packer_.next_in = reinterpret_cast<Bytef*>(const_cast<char*>(bytes.data()));  // which zlib only reads
  packer_.avail_in = static_cast<uInt>(bytes.size());
  do {
    std::array<char, 1 << 14> room;
    packer_.next_out = reinterpret_cast<Bytef*>(room.data());
    packer_.avail_out = room.size();
    deflate(&packer_, flush);
    packed.append(room.data(), room.size() - packer_.avail_out);
  } while (packer_.avail_out == 0);
  return packed;
}

}  // namespace gyre
