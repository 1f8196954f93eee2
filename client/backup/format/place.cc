// Where an interrupted restore goes on, as JSON.
#include "client/backup/format/place.h"

#include <cstdio>

#include "client/backup/format/json.h"
#include "client/backup/format/names.h"
#include "storage/format/sha256.h"

namespace gyre::backup {

uint64_t Place::manifest_id() const {
  const uint64_t id = IdAt(manifest).value_or(0);
  return manifest == ToHex(id) ? id : 0;
}

std::string PlaceName(uint64_t cluster_id, const std::string& selection) {
  char name[40];
  std::snprintf(name, sizeof name, "restore-%016lx", static_cast<unsigned long>(cluster_id));
  return name + (selection.empty() ? "" : "-" + selection) + ".json";
}

std::string EncodePlace(const Place& place) {
  Json json = {{"manifest", place.manifest},
               {"overwrite", place.overwrite},
               {"restore", ToHexDigits(place.restore)},
               {"row_key", ToHexDigits(place.row_key)},
               {"keys", place.keys},
               {"written", place.written},
               {"kept", place.kept},
               {"ahead", place.ahead}};
  if (place.leftovers) json["leftovers"] = true;
  if (!place.region.empty()) json["region"] = place.region;
  const std::string text = json.dump() + "\n";
  return text + Sha256Hex(text) + "\n";
}

std::optional<Place> DecodePlace(std::string_view text) {
  const size_t end = text.find('\n');
  if (end == text.npos || text.substr(end + 1) != Sha256Hex(text.substr(0, end + 1)) + "\n")
    return std::nullopt;
  Place place;
  try {
    const Json json = ParseObject(text.substr(0, end));
    place = {.manifest = Take<std::string>(json, "manifest"),
             .overwrite = Take<bool>(json, "overwrite"),
             .restore = {},
             .row_key = {},
             .keys = Take<uint64_t>(json, "keys"),
             .written = Take<uint64_t>(json, "written"),
             .kept = Take<uint64_t>(json, "kept")};
    place.leftovers = json.contains("leftovers");
    if (json.contains("region")) place.region = Take<std::string>(json, "region");
    if (json.contains("ahead")) place.ahead = Take<uint64_t>(json, "ahead");
    if (!FromHexDigits(Take<std::string>(json, "restore"), place.restore) ||
        !FromHexDigits(Take<std::string>(json, "row_key"), place.row_key)) {
      return std::nullopt;
    }
  } catch (const Wrong&) {
    return std::nullopt;
  }
  return place;
}

}  // namespace gyre::backup
