// The descriptions of a stream. Times are the cluster's.
//
// What writers need is a part of the table's description. What readers need is a row of its own, because a
// stream outlives its table.
#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <vector>

#include "client/dynamodb/description/key_schema.h"

namespace gyre::dynamodb {

inline constexpr uint64_t kHourMs = 3'600'000;
// Each of these outlasts the one before it by an hour. So no slot behind the horizon has expired, and no stub
// expires before the slot that it proves.
inline constexpr uint64_t kStreamKeptMs = 24 * kHourMs;
inline constexpr uint64_t kNoteLifeMs = 25 * kHourMs;
inline constexpr uint64_t kSlotLifeMs = 26 * kHourMs;
inline constexpr uint64_t kStubLifeMs = 27 * kHourMs;

// The numbers of both enums are stored.
enum class StreamView : uint8_t { kKeysOnly, kNewImage, kOldImage, kBothImages };
enum class StreamState : uint8_t {
  kCreating,  // its keyspace and its own description may not exist yet
  kEnabling,  // writes that go by an older description may still land, and items may still expire
  kEnabled,
  kDisabling,  // writes that go by an older description may still make records
  kLeaving,    // it is closed, and a walk removes its traces from the rows
};

// What never changes.
struct StreamShape {
  std::string id;
  uint64_t created_ms = 0;
  StreamView view = StreamView::kKeysOnly;
  uint8_t shards = 1;

  bool shows_old() const { return view == StreamView::kOldImage || view == StreamView::kBothImages; }
  bool shows_new() const { return view == StreamView::kNewImage || view == StreamView::kBothImages; }
  // Its time of creation, as in 2026-01-31T12:00:00.000.
  std::string label() const;
  // The same for all items of a partition.
  uint8_t ShardOf(std::string_view row_key) const;
};

struct TableStream : StreamShape {
  StreamState state = StreamState::kCreating;
};

struct Stream : StreamShape {
  // All slots behind these counters were made after this time.
  struct Note {
    uint64_t at_ms = 0;
    std::vector<uint64_t> counters;  // one for each shard
  };

  std::string table_name;
  std::string table_id;
  KeySchema keys;
  std::string secret;         // seals its iterators
  std::vector<Note> notes;    // about one for each hour, the oldest first. Never empty
  uint64_t closes_at_ms = 0;  // no record is made after it. 0: not known
  bool closed = false;        // the last note has the last slots

  // The oldest note behind which all slots are still there. nullptr if all notes are too old.
  const Note* HorizonAt(uint64_t now_ms) const;
  bool IsOverAt(uint64_t now_ms) const { return closed && notes.back().at_ms + kStreamKeptMs < now_ms; }
};
using StreamRef = std::shared_ptr<const Stream>;

// It follows from the two parts of the stream's ARN.
std::string StreamIdOf(std::string_view table_name, std::string_view label);

}  // namespace gyre::dynamodb
