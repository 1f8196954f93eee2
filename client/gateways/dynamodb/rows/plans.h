// What is to take the place of a row. All of this is pure; replace.h carries it out.
#pragma once

#include <optional>

#include "client/common/dynamodb/format/slot.h"
#include "client/gateways/dynamodb/rows/entries.h"
#include "client/gateways/dynamodb/rows/found_row.h"

namespace gyre::dynamodb {

struct Replacement {
  Row row;                     // without an item or a lock it is a delete, or a stub
  uint64_t expires_at_ms = 0;  // of the new item
  EntryChanges entries = {};
  std::optional<Slot> slot = {};
  bool beyond_partition_limit = false;  // it adds no item, so no limit may refuse it
  uint64_t timestamp_floor_ms = 0;      // See InternalWrite.
};

// The changes of one item that share a put.
class Round {
 public:
  // `place` outlives this. Throws Error if `item` cannot be decoded.
  Round(const ItemPlace& place, std::string_view item, uint64_t expires_at_ms);

  // After the changes so far; nullptr if there is none.
  const Item* item() const { return changed_ ? OrNull(after_) : ItemOrNull(before_); }
  bool changed() const { return changed_; }

  // Nothing deletes the item. False if the slot has no room for this change, which is never so for the first.
  bool Change(std::optional<Item> next);
  // Makes the row what the description asks, also if nothing changes. An item that is due is deleted.
  // REQUIRES: nothing was changed yet.
  void Mend();
  // The same, but it deletes nothing.
  void Refresh() { refreshes_ = true; }

  // Call it once. If nothing was changed, it puts the item again.
  Replacement Plan(const Chance& random);

 private:
  bool AddRecord(const Item* next);

  const ItemPlace& place_;
  const std::optional<StoredItem> before_;
  const uint64_t expired_at_ms_;
  std::optional<Item> after_;
  bool changed_ = false;
  bool refreshes_ = false;
  std::optional<Slot> slot_;
  size_t slot_bytes_ = 0;
};

// Whether the row is of a stream that its table no longer has.
bool HasTraceOfStream(const Table& table, const FoundRow& found);

// A lock whose old side is `found`, and whose new side is the end of `round`.
Replacement PlanLock(const FoundRow& found, Round& round, const LockOwner& owner, const Chance& random);
// A lock whose sides are both `found`.
Replacement PlanReadLock(const FoundRow& found, const LockOwner& owner);
// The side that counts, in the place of the lock.
Replacement PlanRelease(const ItemPlace& place, const ItemLock& lock, bool committed, const Chance& random);

}  // namespace gyre::dynamodb
