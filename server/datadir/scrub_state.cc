// The file SCRUB.
#include "server/datadir/scrub_state.h"

#include <fcntl.h>
#include <fstream>

#include "storage/files/replace.h"
#include "storage/format/bytes.h"
#include "storage/merkle/merkle.h"

namespace gyre {
namespace {

constexpr uint8_t kScrubFormat = 1;
constexpr size_t kScrubBytesMax = 128;

std::string EncodeScrubState(const ScrubState& state) {
  ByteWriter out(kScrubBytesMax);
  out.Byte(kScrubFormat);
  out.Varint(state.rests_since_ms);
  out.Varint(state.completed_ms);
  out.Byte(state.damaged);
  out.Byte(state.place.has_value());
  if (state.place) {
    out.Fixed32(state.place->keyspace);
    out.Fixed32(state.place->leaf);
    out.Varint(state.place->last_file);
    out.Varint(state.place->file);
  }
  return out.Finish();
}

}  // namespace

uint64_t ScrubState::DueMs(uint64_t interval_ms, uint64_t spread) const {
  const uint64_t early_ms = completed_ms == 0 ? spread % (interval_ms / 4 * 3 + 1) : 0;
  return rests_since_ms + interval_ms - early_ms;
}

std::optional<ScrubState> LoadScrubState(const std::string& store_dir) {
  std::string bytes(kScrubBytesMax, '\0');
  std::ifstream file(store_dir + "/SCRUB", std::ios::binary);
  bytes.resize(static_cast<size_t>(file.read(bytes.data(), kScrubBytesMax).gcount()));
  ByteReader in(bytes);
  in.Byte();
  ScrubState state = {in.Varint(), in.Varint(), in.Byte() == 1};
  if (in.Byte() == 1) state.place = ScrubPlace{in.Fixed32(), in.Fixed32(), in.Varint(), in.Varint()};
  if (bytes != EncodeScrubState(state)) return std::nullopt;  // which checks the format and the checksum
  if (state.place && state.place->leaf > kMerkleLeaves) return std::nullopt;
  return state;
}

bool SaveScrubState(const std::string& store_dir, const ScrubState& state) {
  return ReplaceFile({AT_FDCWD, store_dir + "/SCRUB", store_dir + "/SCRUB.new"}, EncodeScrubState(state),
                     0644);
}

}  // namespace gyre
