// Heads and manifests of backups, and places of restores: what is taken is written and read again as the
// same, and names no file outside of the backup.
#include <optional>

#include "client/backup/format/names.h"
#include "client/backup/format/old_manifest.h"
#include "client/backup/format/place.h"
#include "storage/format/backup_chunk.h"
#include "storage/format/sha256.h"
#include "tests/client/backup/memory_store.h"
#include "tests/fuzz/fuzz.h"

namespace gyre::backup {
namespace {

// The text with its last line replaced by the hash that a manifest, or a place, must end with.
std::string WithHash(std::string_view text, bool of_manifest) {
  const size_t last = text.size() < 2 ? text.npos : text.rfind('\n', text.size() - 2);
  const std::string rest(text.substr(0, last == text.npos ? 0 : last + 1));
  const std::string hash = Sha256Hex(rest);
  return rest + (of_manifest ? "{\"sha256\":\"" + hash + "\"}\n" : hash + "\n");
}

std::optional<std::string> NormalHead(const std::string& text) {
  const absl::StatusOr<Generation> head = DecodeGeneration(text);
  if (!head.ok()) return std::nullopt;
  assert(IsChunkRows(head->chunk_rows));
  return EncodeGeneration(*head);
}

void ReadAsOld(const std::string& text) {
  MemoryStore store;
  store.objects()[kOldManifest] = {text};
  const auto anything = [](const auto&) { return absl::OkStatus(); };
  const auto chunk = [](const ChunkRef& listed) {
    assert(IsOldChunkName(OldChunkName(listed.sha256)));
    return absl::OkStatus();
  };
  ReadOldHead(store).IgnoreError();
  ReadOldManifest(store, {anything, anything, chunk}).IgnoreError();
}

void HasOneEncoding(const std::string& bytes, auto decode, auto encode) {
  if (const auto part = decode(bytes)) assert(encode(*part) == bytes);
}

std::optional<std::string> NormalPlace(const std::string& text) {
  const std::optional<Place> place = DecodePlace(text);
  if (!place) return std::nullopt;
  assert(DecodePlace(EncodePlace(*place)) == place);
  return EncodePlace(*place);
}

}  // namespace
}  // namespace gyre::backup

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  using namespace gyre::backup;
  const std::string_view text = gyre::fuzz::Text(data, size);
  ReadAsOld(WithHash(text, true));
  gyre::fuzz::Stable(WithHash(text, true), NormalHead);
  gyre::fuzz::Stable(WithHash(text, false), NormalPlace);
  const std::string sealed = gyre::fuzz::Sealed(text);
  HasOneEncoding(sealed, DecodePage, EncodePage);
  HasOneEncoding(sealed, DecodeNodeManifest, EncodeNodeManifest);
  HasOneEncoding(sealed, DecodePackList, EncodePackList);
  return 0;
}
