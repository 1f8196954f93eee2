// The names of a repository's objects (docs/design/backup-format.md).
//
// Each is made of numbers alone. So a manifest cannot name anything outside of the repository.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "ring/hex.h"

namespace gyre::backup {

inline constexpr char kGenerations[] = "generations/";
inline constexpr char kSpares[] = "spares/";  // a second copy of each head
inline constexpr char kManifests[] = "manifests/";
inline constexpr char kPacks[] = "packs/";
inline constexpr char kLeases[] = "leases/";
inline constexpr char kRestores[] = "restores/";
inline constexpr char kPageSuffix[] = ".page";
// Of releases before 0.4.
inline constexpr char kOldManifest[] = "manifest.jsonl";
inline constexpr char kOldMarks[] = "manifest.marks";
inline constexpr char kOldChunks[] = "chunks/";

// An encrypted repository has this before each name. So whichever of its objects are lost, no release takes
// the rest for a plain repository.
inline constexpr std::string_view kEncryptedPrefix = "encrypted-";
inline constexpr char kKeyFolder[] = "encrypted-keys/";
inline std::string EncryptedName(const std::string& name) { return std::string(kEncryptedPrefix) + name; }

// For a manifest, a page, a pack or a lease; never 0. Ids are not derived from content, so that a prune that
// is late with a removal cannot hit a new object.
uint64_t RandomId();
// The id with whose 16 hexadecimal digits `text` begins.
std::optional<uint64_t> IdAt(std::string_view text);

std::string GenerationName(uint64_t number, const char* folder = kGenerations);
std::string NodeManifestName(uint64_t manifest, size_t node);
std::string PageName(uint64_t manifest, uint64_t page);
std::string PackListName(uint64_t manifest);
std::string TrimListName(uint64_t manifest, std::string_view sha256_hex);
std::string RefusalName(uint64_t manifest);
std::string PackName(uint64_t pack);
std::string OldChunkName(std::string_view sha256);

// What an object belongs to; nullopt if it is none of that kind.
std::optional<uint64_t> GenerationOfName(std::string_view name);
std::optional<uint64_t> PageOfName(std::string_view name);
// These also take the remains of an interrupted write for a part of it.
std::optional<uint64_t> ManifestOfName(std::string_view name);
std::optional<uint64_t> PackOfName(std::string_view name);
std::optional<uint64_t> ManifestOfLease(std::string_view name);
bool IsOldChunkName(std::string_view name);

}  // namespace gyre::backup
