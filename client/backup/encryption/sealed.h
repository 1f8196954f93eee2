// The bytes of an encrypted repository: key files, objects and chunks (docs/design/backup-format.md).
//
// Threads: any.
#pragma once

#include "client/backup/encryption/secret_key.h"
#include "client/backup/format/manifest_parts.h"

namespace gyre::backup {

// Key files and objects begin with a header that holds the id of the repository's key.
inline constexpr size_t kSealedHeaderBytes = 5 + SecretKey::kIdBytes;
// Empty unless `bytes` begin with such a header. Nothing is authenticated.
std::string KeyIdIn(std::string_view bytes);

// A key file holds the repository's key, encrypted with a passphrase. Errors: as SecretKey::FromPassphrase.
absl::StatusOr<std::string> MakeKeyFile(const SecretKey& key, std::string_view passphrase, uint8_t cost);
// DATA_LOSS if it is damaged, UNIMPLEMENTED for the format of a later release. The message continues a
// sentence that begins with the file's name.
absl::Status CheckKeyFile(std::string_view file);
// PERMISSION_DENIED for a wrong passphrase, or an error of the two functions above.
absl::StatusOr<SecretKey> OpenKeyFile(std::string_view file, std::string_view passphrase);

// An object opens only under the name for which it was sealed.
std::string SealObject(const SecretKey& key, const std::string& name, std::string_view content);
std::optional<std::string> OpenObject(const SecretKey& key, const std::string& name, std::string_view sealed);

// Compresses and encrypts `content`, and sets both sizes of `chunk`. REQUIRES: `chunk` has its SHA-256.
std::string SealChunk(const SecretKey& key, std::string_view content, ChunkRef& chunk);
// nullopt if it is damaged, or another chunk. It decompresses at most `chunk.plain_bytes`.
// REQUIRES: those are at most kChunkBytesMax, as in each decoded page.
std::optional<std::string> OpenChunk(const SecretKey& key, std::string_view sealed, const ChunkRef& chunk);

}  // namespace gyre::backup
