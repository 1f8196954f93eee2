// The descriptions of a stream. Times are the cluster's.
//
// What writers need is a part of the table's description. What readers need is a row of its own, because a
// stream outlives its table.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "client/common/dynamodb/description/key_schema.h"

namespace gyre::dynamodb {

inline constexpr uint64_t kHourMs = 3'600'000;
// Each of these outlasts the one before it by an hour. So no slot behind the horizon has expired, and no stub
// expires before the slot that it proves.
inline constexpr uint64_t kStreamKeptMs = 24 * kHourMs;
inline constexpr uint64_t kNoteLifeMs = 25 * kHourMs;
inline constexpr uint64_t kSlotLifeMs = 26 * kHourMs;
inline constexpr uint64_t kStubLifeMs = 27 * kHourMs;
// As at DynamoDB. Consumers that read only closed shards must get a record well before it expires.
inline constexpr uint32_t kShardSecondsMax = 4 * 3600;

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
  uint8_t shards = 1;          // how many are open at a time
  uint32_t shard_seconds = 0;  // how long a shard stays open; 0: as long as the stream

  bool rolls_over() const { return shard_seconds != 0; }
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
    uint64_t opens = 0;              // the generation that begins after these counters; 0: none
    // For each shard, no slot after this one and up to the counter has a record. Empty: the counters.
    std::vector<uint64_t> last_records = {};
    bool is_checked = false;  // no job can lower `last_records` any further

    uint64_t LastRecordOf(uint8_t shard) const {
      return (last_records.empty() ? counters : last_records)[shard];
    }
    // Whether no slot after its counters can have expired.
    bool IsYoungAt(uint64_t now_ms) const { return at_ms + kNoteLifeMs > now_ms; }
    bool operator==(const Note&) const = default;
  };
  // The shards that are open together. A child goes on with its parent's counter, so writers know nothing of
  // generations. It points into `notes`.
  struct Generation {
    uint64_t number = 0;  // from 1 on; 0 in a stream that does not roll over
    uint64_t opened_ms = 0;
    const Note* start = nullptr;
    const Note* end = nullptr;  // nullptr while its shards are open
  };

  std::string table_name;
  std::string table_id;
  KeySchema keys;
  std::string secret;         // seals its iterators
  std::vector<Note> notes;    // about one for each hour, the oldest first. Never empty
  uint64_t closes_at_ms = 0;  // no record is made after it. 0: not known
  bool closed = false;        // the last note has the last slots
  // A gateway may have read the counters at which the open shards will end. So no reader may go by a counter.
  bool is_rolling_over = false;

  // Makes the first note of a new stream.
  void Begin(uint64_t now_ms);
  // Adds a note, and drops those that no reader needs. The note closes the stream if its time has come, and
  // otherwise ends a rollover. REQUIRES: the counters were read after `now_ms`, and after this description.
  void AddNote(uint64_t now_ms, std::vector<uint64_t> counters);
  bool ClosesBy(uint64_t now_ms) const { return closes_at_ms != 0 && closes_at_ms <= now_ms; }
  bool NeedsNoteAt(uint64_t now_ms) const;
  bool NeedsRolloverAt(uint64_t now_ms) const;

  // The oldest first, and never empty. The first ones may have ended before the horizon.
  std::vector<Generation> Generations() const;
  std::optional<Generation> FindGeneration(uint64_t number) const;

  // The oldest note behind which all slots are still there. nullptr if all notes are too old.
  const Note* HorizonAt(uint64_t now_ms) const;
  bool IsOverAt(uint64_t now_ms) const { return closed && notes.back().at_ms + kStreamKeptMs < now_ms; }
};
using StreamRef = std::shared_ptr<const Stream>;

// It follows from the two parts of the stream's ARN.
std::string StreamIdOf(std::string_view table_name, std::string_view label);

}  // namespace gyre::dynamodb
