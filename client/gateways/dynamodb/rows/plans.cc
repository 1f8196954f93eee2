// Works out the row, the index entries and the records of one put.
#include "client/gateways/dynamodb/rows/plans.h"

#include <algorithm>
#include <utility>

namespace gyre::dynamodb {
namespace {

constexpr size_t kSlotBytesMax = 900 << 10;
constexpr size_t kSlotNumbersBytes = 20;  // its time and its version are not known before it is put

std::string ImageOf(const Item* item, bool is_shown) {
  return item != nullptr && is_shown ? EncodeItem(*item, {}) : "";
}

Item KeysOf(const KeySchema& schema, const Item& item) {
  Item keys;
  for (size_t i = 0; i < item.names.size(); ++i) {
    if (schema.Has(item.names[i])) keys.Set(item.names[i], item.elements[i]);
  }
  return keys;
}

// How many bytes the slot may have beyond those of the lock.
size_t Excess(const Slot& slot, const ItemLock& lock) {
  const size_t slot_bytes = EncodeSlot(slot).size() + kSlotNumbersBytes;
  return slot_bytes - std::min(slot_bytes, EncodeRow({.lock = lock}).size());
}

std::optional<Slot> SlotOfCommit(const ItemPlace& place, const ItemLock& lock, const Item* after,
                                 const Chance& random) {
  Round change(place, lock.old_side.item, lock.old_side.expires_at_ms);
  change.Change(after == nullptr ? std::nullopt : std::optional(*after));
  std::optional<Slot> slot = change.Plan(random).slot;
  // A lock from before the stream has no padding, so its slot might be refused for ever. No record is
  // promised yet.
  if (slot && place.table->stream->state == StreamState::kEnabling && Excess(*slot, lock) > 0) slot.reset();
  return slot;
}

}  // namespace

Round::Round(const ItemPlace& place, std::string_view item, uint64_t expires_at_ms)
    : place_(place), before_(ItemIn(item)), expired_at_ms_(expires_at_ms) {}

bool Round::Change(std::optional<Item> next) {
  if (next ? item() != nullptr && *next == *item() : item() == nullptr) return true;
  if (place_.table->makes_records() && !AddRecord(OrNull(next))) return false;
  after_ = std::move(next);
  changed_ = true;
  return true;
}

bool Round::AddRecord(const Item* next) {
  using enum Slot::Event;
  const TableStream& stream = *place_.table->stream;
  Slot::Record record = {item() == nullptr ? kInsert
                         : next == nullptr ? kRemove
                                           : kModify,
                         ImageOf(next, stream.view != StreamView::kKeysOnly)};
  if (!slot_) {
    slot_ = {.row_key = place_.row_key,
             .keys = EncodeItem(KeysOf(place_.table->keys, next != nullptr ? *next : *item()), {}),
             .old_image = ImageOf(item(), stream.shows_old())};
    slot_bytes_ = slot_->old_image.size();
  } else if (slot_->records.size() == Slot::kRecordsMax ||
             slot_bytes_ + record.new_image.size() > kSlotBytesMax) {
    return false;
  }
  slot_bytes_ += record.new_image.size();
  slot_->records.push_back(std::move(record));
  return true;
}

void Round::Mend() {
  Refresh();
  if (item() == nullptr || !place_.table->IsDue(*item())) return;
  Change(std::nullopt);
  slot_->records.back().event = Slot::Event::kExpire;
}

Replacement Round::Plan(const Chance& random) {
  const Table& table = *place_.table;
  Replacement plan = {.slot = std::exchange(slot_, std::nullopt),
                      .beyond_partition_limit = refreshes_ || item() == nullptr};
  if (item() != nullptr)
    plan.expires_at_ms = changed_ || refreshes_ ? table.ExpiryOf(*item()) : expired_at_ms_;
  plan.entries = PlanEntries(table, place_.row_key, OrNull(before_), item(),
                             plan.expires_at_ms != expired_at_ms_, random);
  if (item() != nullptr) plan.row.item = EncodeItem(*item(), plan.entries.tags);
  if (plan.slot && !table.stream->shows_new()) plan.slot->records.back().new_image.clear();
  return plan;
}

bool HasTraceOfStream(const Table& table, const FoundRow& found) {
  return !table.keeps_rows() && found.version != 0 && !found.lock && (found.slot || found.item.empty());
}

Replacement PlanLock(const FoundRow& found, Round& round, const LockOwner& owner, const Chance& random) {
  ItemLock lock = {.owner = owner, .old_side = {found.item, found.expires_at_ms}};
  Replacement plan = round.Plan(random);
  lock.new_side = {std::move(plan.row.item), plan.expires_at_ms};
  // The release puts the slot. If that were too large, the lock could never go, so the cluster must refuse
  // the lock now.
  if (plan.slot) lock.padding = Excess(*plan.slot, lock);
  plan.slot.reset();
  plan.entries.removed.clear();  // the old side needs them
  plan.row = {.lock = std::move(lock)};
  return plan;
}

Replacement PlanReadLock(const FoundRow& found, const LockOwner& owner) {
  const ItemLock::Side side = {found.item, found.expires_at_ms};
  return {.row = {.lock = ItemLock{owner, side, side}}, .beyond_partition_limit = true};
}

Replacement PlanRelease(const ItemPlace& place, const ItemLock& lock, bool committed, const Chance& random) {
  const Table& table = *place.table;
  const ItemLock::Side& winner = committed ? lock.new_side : lock.old_side;
  Round round(place, winner.item, winner.expires_at_ms);
  round.Refresh();  // the table may have a new index or another expiry by now
  Replacement plan = round.Plan(random);
  if (committed && table.makes_records()) plan.slot = SlotOfCommit(place, lock, round.item(), random);
  if (table.indexes.empty()) return plan;

  const std::optional<StoredItem> loser = ItemIn(committed ? lock.old_side.item : lock.new_side.item);
  for (IndexEntry& entry : PlanEntries(table, place.row_key, OrNull(loser), nullptr, false, random).removed) {
    const auto names_it = [&](const IndexTag& kept) { return entry.key.ends_with(kept.tag); };
    if (std::ranges::none_of(plan.entries.tags, names_it)) plan.entries.removed.push_back(std::move(entry));
  }
  return plan;
}

}  // namespace gyre::dynamodb
