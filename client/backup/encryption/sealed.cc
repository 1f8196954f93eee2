// Puts headers around boxes, and zstd frames into them.
#include "client/backup/encryption/sealed.h"

#include <cassert>
#include <memory>
#include <new>
#include <zstd.h>

#include "storage/format/backup_chunk.h"
#include "storage/format/sha256.h"

namespace gyre::backup {
namespace {

constexpr std::string_view kSealedMagic = "gyre\x04";
constexpr size_t kKeyFileSaltAt = kSealedHeaderBytes + 1;
constexpr size_t kKeyFileBoxAt = kKeyFileSaltAt + SecretKey::kSaltBytes;
constexpr size_t kKeyFileBoxBytes = SecretKey::kBytes + SecretKey::kBoxOverheadBytes;
constexpr int kZstdLevel = 1;  // all bytes of a backup pass through one process

static_assert(ZSTD_COMPRESSBOUND(kChunkBytesMax) + SecretKey::kBoxOverheadBytes <=
              kChunkBytesMax + kSealedChunkGrowthMax);

std::string SealedHeaderOf(const SecretKey& key) { return std::string(kSealedMagic) + key.id(); }
uint8_t CostOfKeyFile(std::string_view file) { return static_cast<uint8_t>(file[kSealedHeaderBytes]); }

}  // namespace

std::string KeyIdIn(std::string_view bytes) {
  if (bytes.size() < kSealedHeaderBytes || !bytes.starts_with(kSealedMagic)) return "";
  return std::string(bytes.substr(kSealedMagic.size(), SecretKey::kIdBytes));
}

absl::StatusOr<std::string> MakeKeyFile(const SecretKey& key, std::string_view passphrase, uint8_t cost) {
  const std::string salt = SecureRandomBytes(SecretKey::kSaltBytes);
  const absl::StatusOr<SecretKey> outer = SecretKey::FromPassphrase(passphrase, salt, cost);
  if (!outer.ok()) return outer.status();
  std::string file = SealedHeaderOf(key) + static_cast<char>(cost) + salt;
  file += outer->Seal(key.bytes(), file);
  return file + Sha256(file);  // so that damage is not taken for a wrong passphrase
}

absl::Status CheckKeyFile(std::string_view file) {
  const size_t end = file.size() - std::min(file.size(), kSha256Bytes);
  if (file.substr(end) != Sha256(file.substr(0, end))) return absl::DataLossError("is damaged");
  if (!file.starts_with(kSealedMagic))
    return absl::UnimplementedError("has a format that a later version wrote; use that version");
  if (end != kKeyFileBoxAt + kKeyFileBoxBytes || CostOfKeyFile(file) == 0 ||
      CostOfKeyFile(file) > SecretKey::kCostMax) {
    return absl::DataLossError("is damaged: its size or its cost is out of range");
  }
  return absl::OkStatus();
}

absl::StatusOr<SecretKey> OpenKeyFile(std::string_view file, std::string_view passphrase) {
  if (absl::Status status = CheckKeyFile(file); !status.ok()) return status;
  const absl::StatusOr<SecretKey> outer = SecretKey::FromPassphrase(
      passphrase, file.substr(kKeyFileSaltAt, SecretKey::kSaltBytes), CostOfKeyFile(file));
  if (!outer.ok()) return outer.status();
  std::optional<std::string> key =
      outer->Open(file.substr(kKeyFileBoxAt, kKeyFileBoxBytes), file.substr(0, kKeyFileBoxAt));
  if (!key) return absl::PermissionDeniedError("has another passphrase");
  return SecretKey(*std::move(key));
}

std::string SealObject(const SecretKey& key, const std::string& name, std::string_view content) {
  return SealedHeaderOf(key) + key.Seal(content, "object" + name);
}

std::optional<std::string> OpenObject(const SecretKey& key, const std::string& name,
                                      std::string_view sealed) {
  if (!sealed.starts_with(SealedHeaderOf(key))) return std::nullopt;
  return key.Open(sealed.substr(kSealedHeaderBytes), "object" + name);
}

// A chunk has no header, so a pack does not show where its chunks begin or how well each compresses.
std::string SealChunk(const SecretKey& key, std::string_view content, ChunkRef& chunk) {
  thread_local const std::unique_ptr<ZSTD_CCtx, size_t (*)(ZSTD_CCtx*)> zstd(ZSTD_createCCtx(),
                                                                             ZSTD_freeCCtx);
  if (zstd == nullptr) throw std::bad_alloc();
  std::string frame(ZSTD_compressBound(content.size()), '\0');
  const size_t size =
      ZSTD_compressCCtx(zstd.get(), frame.data(), frame.size(), content.data(), content.size(), kZstdLevel);
  if (ZSTD_isError(size) != 0) throw std::bad_alloc();  // with that much room, nothing else can fail
  frame.resize(size);
  std::string sealed = key.Seal(frame, "chunk" + chunk.sha256);
  chunk.plain_bytes = content.size();
  chunk.bytes = sealed.size();
  return sealed;
}

std::optional<std::string> OpenChunk(const SecretKey& key, std::string_view sealed, const ChunkRef& chunk) {
  assert(chunk.plain_bytes <= kChunkBytesMax);
  const std::optional<std::string> frame = key.Open(sealed, "chunk" + chunk.sha256);
  if (!frame) return std::nullopt;
  thread_local const std::unique_ptr<ZSTD_DCtx, size_t (*)(ZSTD_DCtx*)> zstd(ZSTD_createDCtx(),
                                                                             ZSTD_freeDCtx);
  if (zstd == nullptr) throw std::bad_alloc();
  // In a single call zstd allocates no window, whatever the frame asks for.
  std::string content(chunk.plain_bytes, '\0');
  if (ZSTD_decompressDCtx(zstd.get(), content.data(), content.size(), frame->data(), frame->size()) !=
      content.size()) {
    return std::nullopt;
  }
  return content;
}

}  // namespace gyre::backup
