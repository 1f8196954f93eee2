// Reads one shard of a stream for one request. It never passes a slot that is undecided, so all readers get
// the same records under the same numbers.
//
// Errors: all methods throw Error.
#pragma once

#include <functional>
#include <span>
#include <vector>

#include "client/dynamodb/format/position.h"
#include "client/dynamodb/protocol/settling.h"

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
  // REQUIRES: the stream has that shard.
  ShardReader(Tables tables, StreamRef stream, uint8_t shard)
      : tables_(tables), stream_(std::move(stream)), shard_(shard) {}

  // Reads the shard's counter. Call it before all others.
  Task<> Open();

  // The cluster's time.
  uint64_t NowMs() const { return counter_.read_at.At(tables_.cluster.now()); }
  // Of the oldest record that is certainly kept.
  ShardPosition Horizon() const;
  // Throws unless `position` lies between the horizon and the end of the shard.
  void CheckHolds(ShardPosition position) const;
  // Whether no record will ever be at or behind `position`.
  bool EndsBefore(ShardPosition position) const { return stream_->closed && position.slot > last_slot(); }

  // A position behind which every change lies that a scan which begins now may miss. It waits for the writes
  // that have taken an earlier number.
  Task<ShardPosition> Latest();

  // Visits up to `limit` records, until `visit` returns false. Returns where to go on.
  using Visit = std::function<bool(const StreamRecord&)>;
  Task<ShardPosition> Read(ShardPosition from, uint64_t limit, const Visit& visit);

 private:
  uint64_t last_slot() const {
    return stream_->closed ? stream_->notes.back().counters[shard_] : counter_.last_slot;
  }
  bool IsOverdue(const FoundSlot& found) const;
  Task<std::vector<FoundSlot>> Fetch(uint64_t first, uint64_t count);
  Task<uint64_t> OverdueBelow(std::span<const FoundSlot> slots);
  Task<> KeepDecided(std::vector<FoundSlot>& slots, uint64_t overdue_below);
  void VisitSlot(const Slot& slot, ShardPosition& position, uint64_t& left, const Visit& visit) const;

  const Tables tables_;
  const StreamRef stream_;
  const uint8_t shard_;
  ShardCounter counter_;
};

}  // namespace gyre::dynamodb
