// Names, shards, notes and generations.
#include "client/common/dynamodb/description/stream.h"

#include <absl/strings/escaping.h>
#include <absl/time/time.h>
#include <algorithm>
#include <utility>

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
  const auto young = std::ranges::find_if(notes, [&](const Note& note) { return note.IsYoungAt(now_ms); });
  return young == notes.end() ? nullptr : &*young;
}

void Stream::Begin(uint64_t now_ms) {
  notes = {{.at_ms = now_ms, .counters = std::vector<uint64_t>(shards), .opens = rolls_over() ? 1U : 0U}};
}

void Stream::AddNote(uint64_t now_ms, std::vector<uint64_t> counters) {
  const Note& previous = notes.back();
  // The time is a part of the shards' ids. Those must ascend, although the clocks of the nodes differ.
  Note note = {.at_ms = rolls_over() ? std::max(now_ms, previous.at_ms + 1) : now_ms,
               .counters = std::move(counters)};
  for (uint8_t shard = 0; shard < shards; ++shard) {
    const bool was_idle = note.counters[shard] == previous.counters[shard];
    note.last_records.push_back(was_idle ? previous.LastRecordOf(shard) : note.counters[shard]);
  }
  closed = ClosesBy(now_ms);
  if (std::exchange(is_rolling_over, false) && !closed) note.opens = Generations().back().number + 1;

  // A generation stays for an hour after its children were last listed, because they name their parents.
  uint64_t oldest_kept = 1;
  for (const Note& old : notes) {
    if (old.opens > 1 && old.at_ms + kSlotLifeMs <= now_ms) oldest_kept = old.opens - 1;
  }
  std::erase_if(notes, [&](const Note& old) { return !old.IsYoungAt(now_ms) && old.opens < oldest_kept; });
  notes.push_back(std::move(note));
}

bool Stream::NeedsNoteAt(uint64_t now_ms) const {
  return !closed && (is_rolling_over || ClosesBy(now_ms) || notes.back().at_ms + kHourMs <= now_ms);
}

bool Stream::NeedsRolloverAt(uint64_t now_ms) const {
  constexpr size_t kBriefShardsMax = 1000;  // bounds the description, however short a life was asked for
  if (!rolls_over() || closes_at_ms != 0 || is_rolling_over) return false;
  const std::vector<Generation> generations = Generations();
  const uint64_t seconds = generations.size() * shards < kBriefShardsMax ? shard_seconds : kShardSecondsMax;
  return generations.back().opened_ms + 1000 * seconds <= now_ms;
}

std::vector<Stream::Generation> Stream::Generations() const {
  std::vector<Generation> generations;
  if (!rolls_over()) generations.push_back({.opened_ms = created_ms, .start = &notes.front()});
  for (const Note& note : notes) {
    if (note.opens == 0) continue;
    if (!generations.empty()) generations.back().end = &note;
    generations.push_back({.number = note.opens, .opened_ms = note.at_ms, .start = &note});
  }
  if (closed) generations.back().end = &notes.back();
  return generations;
}

std::optional<Stream::Generation> Stream::FindGeneration(uint64_t number) const {
  const std::vector<Generation> generations = Generations();
  const auto found = std::ranges::find(generations, number, &Generation::number);
  return found == generations.end() ? std::nullopt : std::optional(*found);
}

std::string StreamIdOf(std::string_view table_name, std::string_view label) {
  return absl::BytesToHexString(Sha256(std::string(table_name) + "/" + std::string(label)).substr(0, 8));
}

}  // namespace gyre::dynamodb
