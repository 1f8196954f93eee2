// Key files, objects, chunks and pages of encrypted backups. The input is also sealed with the right key, so
// that mutations reach zstd.
#include "client/backup/encryption/sealed.h"
#include "storage/format/backup_chunk.h"
#include "storage/format/sha256.h"
#include "tests/fuzz/fuzz.h"

namespace gyre::backup {
namespace {

// The key of the test vectors, which are in the corpus.
SecretKey SampleKey() {
  std::string bytes;
  while (bytes.size() < SecretKey::kBytes) bytes += static_cast<char>(bytes.size());
  return SecretKey(bytes);
}

void AsKeyFile(const SecretKey& key, std::string_view input) {
  CheckKeyFile(input).IgnoreError();
  std::string file(input.substr(0, input.size() - std::min(input.size(), kSha256Bytes)));
  file += Sha256(file);
  if (!CheckKeyFile(file).ok()) return;
  const auto cost = static_cast<uint8_t>(file[kSealedHeaderBytes]);
  assert(cost <= SecretKey::kCostMax);
  if (cost > 6) return;  // too slow for a fuzzer
  const absl::StatusOr<SecretKey> opened = OpenKeyFile(file, "correct horse");
  assert(opened.ok() ? opened->bytes() == key.bytes() : absl::IsPermissionDenied(opened.status()));
}

void AsChunk(const SecretKey& key, std::string_view input) {
  ChunkRef chunk = {.sha256 = Sha256(input), .plain_bytes = 1000};
  assert(!OpenChunk(key, input, chunk));
  if (const auto content = OpenChunk(key, key.Seal(input, "chunk" + chunk.sha256), chunk))
    assert(content->size() == chunk.plain_bytes);
  const std::string sealed = SealChunk(key, input, chunk);
  assert(OpenChunk(key, sealed, chunk) == input);
}

void AsPage(const std::string& bytes) {
  const std::optional<std::vector<ChunkRef>> page = DecodePage(bytes);
  if (!page) return;
  assert(EncodePage(*page) == bytes);
  for (const ChunkRef& chunk : *page) assert(chunk.content_bytes() <= kChunkBytesMax);
}

}  // namespace
}  // namespace gyre::backup

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  using namespace gyre::backup;
  const std::string_view input = gyre::fuzz::Text(data, size);
  const SecretKey key = SampleKey();
  AsKeyFile(key, input);
  AsChunk(key, input);
  AsPage(gyre::fuzz::Sealed(input));
  assert(OpenObject(key, "restores/a", input).value_or("hello") == "hello");
  assert(OpenObject(key, "a", SealObject(key, "a", input)) == input);
  return 0;
}
