// Names, shards and the horizon.
#include "client/dynamodb/description/stream.h"

#include <absl/strings/escaping.h>
#include <absl/time/time.h>
#include <algorithm>

#include "storage/format/sha256.h"

namespace gyre::dynamodb {

std::string StreamShape::label() const {
  return absl::FormatTime("%Y-%m-%dT%H:%M:%E3S", absl::FromUnixMillis(static_cast<int64_t>(created_ms)),
                          absl::UTCTimeZone());
}

uint8_t StreamShape::ShardOf(std::string_view row_key) const {
  const std::string hash = Sha256(row_key.substr(0, row_key.find(kEndOfPartition)));
  return static_cast<uint8_t>((static_cast<uint8_t>(hash[0]) * 256 + static_cast<uint8_t>(hash[1])) % shards);
}

const Stream::Note* Stream::HorizonAt(uint64_t now_ms) const {
  const auto young =
      std::ranges::find_if(notes, [&](const Note& note) { return note.at_ms + kNoteLifeMs > now_ms; });
  return young == notes.end() ? nullptr : &*young;
}

std::string StreamIdOf(std::string_view table_name, std::string_view label) {
  return absl::BytesToHexString(Sha256(std::string(table_name) + "/" + std::string(label)).substr(0, 8));
}

}  // namespace gyre::dynamodb
