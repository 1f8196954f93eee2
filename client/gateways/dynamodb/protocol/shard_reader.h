// Reads one shard of a stream for one request. It never passes a slot that is undecided, so all readers get
// the same records under the same numbers.
//
// Errors: all methods throw Error.
#pragma once

#include <functional>
#include <span>
#include <vector>

#include "client/common/dynamodb/format/position.h"
#include "client/gateways/dynamodb/protocol/settling.h"

namespace gyre::dynamodb {

// Valid while it is visited. Its images are empty unless the stream's view shows them.
struct StreamRecord {
  ShardPosition position;
  Slot::Event event = Slot::Event::kInsert;
  uint64_t made_ms = 0;
  std::string_view keys;
  std::string_view old_image;
  std::string_view new_image;
};

class ShardReader {
 public:
  // `stream` may come from the cache. REQUIRES: shard.index < stream->shards.
  ShardReader(Tables tables, StreamRef stream, ShardName shard)
      : tables_(tables), stream_(std::move(stream)), shard_(shard.index), generation_{shard.generation} {}

  // Finds out how far the shard reaches. Call it before all others. A caller that will only Read from
  // `first_slot` on saves a get by saying so.
  Task<> Open(uint64_t first_slot = 0);

  // The cluster's time.
  uint64_t NowMs() const { return counter_.read_at.At(tables_.cluster.now()); }
  // Of the oldest record that is certainly kept.
  ShardPosition Horizon() const;
  // Throws unless `position` lies in the shard, and all records from there on are kept.
  void CheckHolds(ShardPosition position) const;
  // Throws if a later shard of this index has lost records. A consumer that resumes here has yet to read
  // those, and TRIM_HORIZON would skip them without an error.
  void CheckDescendantsAreWhole() const;
  // Whether no record will ever be at or behind `position`.
  bool EndsBefore(ShardPosition position) const {
    return generation_.end != nullptr && position.slot > last_slot();
  }

  // A position behind which every change lies that a scan which begins now may miss. It waits for the writes
  // that have taken an earlier number.
  Task<ShardPosition> Latest();

  // Visits up to `limit` records, until `visit` returns false. Returns where to go on.
  using Visit = std::function<bool(const StreamRecord&)>;
  Task<ShardPosition> Read(ShardPosition from, uint64_t limit, const Visit& visit);

 private:
  uint64_t last_slot() const {
    return generation_.end != nullptr ? generation_.end->counters[shard_] : counter_.last_slot;
  }
  const Stream::Note& HorizonNote() const;
  bool IsOverdue(const FoundSlot& found) const;
  Task<std::vector<FoundSlot>> Fetch(uint64_t first, uint64_t count);
  Task<uint64_t> OverdueBelow(std::span<const FoundSlot> slots);
  Task<> KeepDecided(std::vector<FoundSlot>& slots, uint64_t overdue_below);
  void VisitSlot(const Slot& slot, ShardPosition& position, uint64_t& left, const Visit& visit) const;

  const Tables tables_;
  StreamRef stream_;
  const uint8_t shard_;
  Stream::Generation generation_;  // points into stream_
  ShardCounter counter_;
};

}  // namespace gyre::dynamodb
