// Compresses bytes as gzip does, piece by piece.
#pragma once

#include <string>
#include <string_view>
#include <zlib.h>

namespace gyre {

// For one thread. Throws std::bad_alloc when zlib has no memory.
class Gzip {
 public:
  Gzip();
  ~Gzip() { deflateEnd(&packer_); }
  Gzip(const Gzip&) = delete;
  Gzip& operator=(const Gzip&) = delete;

  // What comes next in the file; often nothing.
  std::string Pack(std::string_view bytes) { return Run(bytes, Z_NO_FLUSH); }
  // The rest of it.
  std::string Finish() { return Run({}, Z_FINISH); }

 private:
  std::string Run(std::string_view bytes, int flush);

  z_stream packer_ = {};
};

}  // namespace gyre
