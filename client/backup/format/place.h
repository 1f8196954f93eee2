// Where an interrupted restore goes on: a small object in the repository.
#pragma once

#include <absl/status/statusor.h>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

namespace gyre::backup {

inline constexpr uint64_t kPlaceBytesMax = 64 << 10;

struct Place {
  std::string manifest;  // Manifest::identity
  bool overwrite = false;
  std::string restore;  // 16 bytes, drawn once for all attempts: the ids of its puts are made of them
  std::string row_key;  // of the last row before which all is done, itself included; empty: none
  uint64_t keys = 0;    // up to there
  uint64_t written = 0;
  uint64_t kept = 0;
  uint64_t ahead = 4096;    // so many keys behind the place may have been begun; 0.2 does not say it
  bool leftovers = false;   // When it began, the cluster had the keyspace of a missing DynamoDB table.
  std::string region = {};  // Where its puts go; empty in a cluster without regions.
  bool operator==(const Place&) const = default;

  // As Generation::manifest.
  uint64_t manifest_id() const;
};

// The name of the file. `selection`: IdOfSelection.
std::string PlaceName(uint64_t cluster_id, const std::string& selection = "");
std::string EncodePlace(const Place& place);
// nullopt when it is damaged.
std::optional<Place> DecodePlace(std::string_view text);

}  // namespace gyre::backup
