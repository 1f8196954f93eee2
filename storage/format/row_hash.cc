// The hash of one row, and sums of such hashes.
#include <algorithm>
#include <cassert>
#include <cstdio>

#include "storage/format/record_codec.h"
#include "storage/format/xxh3.h"

namespace gyre {
namespace {

constexpr size_t kCopiedMax = 512;

}  // namespace

RowHash HashRow(std::string_view row_key, std::string_view record) {
  assert(row_key.size() <= UINT32_MAX);
  char length[4];
  for (int i = 0; i < 4; ++i) length[i] = static_cast<char>(row_key.size() >> (24 - 8 * i));
  const std::string_view parts[] = {{length, sizeof length}, row_key, record};
  const size_t size = sizeof length + row_key.size() + record.size();
  XXH128_hash_t hash;
  if (size <= kCopiedMax) {
    // In one piece a short row costs a third of what the state that takes pieces does.
    char whole[kCopiedMax];
    char* end = whole;
    for (const std::string_view part : parts) end = std::copy(part.begin(), part.end(), end);
    hash = XXH3_128bits(whole, size);
  } else {
    XXH3_state_t state;
    XXH3_INITSTATE(&state);
    XXH3_128bits_reset(&state);
    for (const std::string_view part : parts) XXH3_128bits_update(&state, part.data(), part.size());
    hash = XXH3_128bits_digest(&state);
  }
  return {.high = hash.high64, .low = hash.low64};
}

std::string ToString(const RowHash& hash) {
  char text[33];
  std::snprintf(text, sizeof text, "%016llx%016llx", static_cast<unsigned long long>(hash.high),
                static_cast<unsigned long long>(hash.low));
  return text;
}

}  // namespace gyre
