// Makes and recognises the names of objects.
#include "client/backup/format/names.h"

#include <absl/strings/str_cat.h>
#include <algorithm>
#include <charconv>
#include <random>

#include "storage/format/sha256.h"

namespace gyre::backup {
namespace {

constexpr size_t kIdDigits = 16;

std::string_view Behind(std::string_view name, size_t bytes) {
  return name.substr(std::min(name.size(), bytes));
}
std::string_view LastPart(std::string_view name) { return name.substr(name.rfind('/') + 1); }
std::string FolderOfManifest(uint64_t manifest) { return kManifests + ToHex(manifest) + "/"; }

}  // namespace

uint64_t RandomId() {
  thread_local std::random_device device;
  return std::uniform_int_distribution<uint64_t>(1)(device);
}

std::optional<uint64_t> IdAt(std::string_view text) {
  uint64_t id = 0;
  text = text.substr(0, kIdDigits);
  std::from_chars(text.data(), text.data() + text.size(), id, 16);
  return text.starts_with(ToHex(id)) ? std::optional(id) : std::nullopt;
}

std::string GenerationName(uint64_t number, const char* folder) {
  return absl::StrCat(folder, absl::Dec(number, absl::kZeroPad8), ".jsonl");
}

std::string NodeManifestName(uint64_t manifest, size_t node) {
  return absl::StrCat(FolderOfManifest(manifest), node, ".node");
}

std::string PageName(uint64_t manifest, uint64_t page) {
  return FolderOfManifest(manifest) + ToHex(page) + kPageSuffix;
}

std::string PackListName(uint64_t manifest) { return FolderOfManifest(manifest) + "packs"; }

std::string TrimListName(uint64_t manifest, std::string_view sha256_hex) {
  return FolderOfManifest(manifest) + ToHex(IdAt(sha256_hex).value_or(0)) + ".list";
}

std::string RefusalName(uint64_t manifest) { return FolderOfManifest(manifest) + "refused"; }

std::string PackName(uint64_t pack) { return kPacks + ToHex(pack).substr(0, 2) + "/" + ToHex(pack); }

std::string OldChunkName(std::string_view sha256) {
  return kOldChunks + ToHexDigits(sha256.substr(0, 1)) + "/" + ToHexDigits(sha256);
}

std::optional<uint64_t> GenerationOfName(std::string_view name) {
  const std::string_view digits = LastPart(name);
  uint32_t number = 0;
  std::from_chars(digits.data(), digits.data() + digits.size(), number);
  return number != 0 && (name == GenerationName(number) || name == GenerationName(number, kSpares))
             ? std::optional<uint64_t>(number)
             : std::nullopt;
}

std::optional<uint64_t> PageOfName(std::string_view name) {
  return ManifestOfName(name) && name.ends_with(kPageSuffix) ? IdAt(LastPart(name)) : std::nullopt;
}

std::optional<uint64_t> ManifestOfName(std::string_view name) {
  const std::optional<uint64_t> id = IdAt(Behind(name, sizeof kManifests - 1));
  return id && name.starts_with(FolderOfManifest(*id)) ? id : std::nullopt;
}

std::optional<uint64_t> PackOfName(std::string_view name) {
  const std::optional<uint64_t> id = IdAt(LastPart(name));
  if (!id || !name.starts_with(PackName(*id))) return std::nullopt;
  return name == PackName(*id) || name.ends_with(".part") ? id : std::nullopt;
}

std::optional<uint64_t> ManifestOfLease(std::string_view name) {
  return name.starts_with(kLeases) ? IdAt(Behind(name, sizeof kLeases - 1)) : std::nullopt;
}

bool IsOldChunkName(std::string_view name) {
  std::string sha256;
  return FromHexDigits(LastPart(name).substr(0, 2 * kSha256Bytes), sha256) && sha256.size() == kSha256Bytes &&
         name.starts_with(OldChunkName(sha256));
}

}  // namespace gyre::backup
