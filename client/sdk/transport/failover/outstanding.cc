// A table of slots with a free list; an id is a slot and how often the slot was used.
#include "client/sdk/transport/failover/outstanding.h"

#include <algorithm>
#include <cassert>
#include <utility>

namespace gyre {
inline namespace sdk_v1 {
namespace {

constexpr int kSlotBits = 32;

uint32_t SlotOf(Outstanding::Id id) { return static_cast<uint32_t>(id); }
uint32_t GenerationOf(Outstanding::Id id) { return static_cast<uint32_t>(id >> kSlotBits); }

}  // namespace

Outstanding::Id Outstanding::Add(Entry entry) {
  assert(entry.exchange != nullptr);
  if (free_.empty()) {
    free_.push_back(static_cast<uint32_t>(slots_.size()));
    slots_.emplace_back();
  }
  const uint32_t slot = free_.back();
  free_.pop_back();
  ++used_;
  ++*all_;
  bytes_ += entry.bytes;
  if (entry.is_write && writes_++ == 0) writes_wait_since_.store(entry.added_at, std::memory_order_relaxed);
  slots_[slot].entry = std::move(entry);
  return Id{slots_[slot].generation} << kSlotBits | slot;
}

Outstanding::Entry* Outstanding::Find(Id id) {
  const uint32_t slot = SlotOf(id);
  if (slot >= slots_.size() || slots_[slot].generation != GenerationOf(id)) return nullptr;
  return slots_[slot].entry.exchange == nullptr ? nullptr : &slots_[slot].entry;
}

Outstanding::Entry Outstanding::Take(Id id) { return Find(id) == nullptr ? Entry{} : Free(SlotOf(id)); }

size_t Outstanding::LargestSent() const {
  size_t largest = 0;
  for (const Slot& slot : slots_) {
    if (slot.entry.stream != 0) largest = std::max(largest, slot.entry.bytes);
  }
  return largest;
}

void Outstanding::NoteSent(Entry& entry, uint64_t stream, TimePoint now) {
  assert(entry.stream == 0 && stream != 0);
  entry.stream = stream;
  entry.sent_at = now;
  sent_bytes_ += entry.bytes;
  ++sent_calls_;
}

Outstanding::Entry Outstanding::Free(uint32_t slot) {
  Entry entry = std::exchange(slots_[slot].entry, {});
  if (++slots_[slot].generation == 0) slots_[slot].generation = 1;
  free_.push_back(slot);
  --used_;
  --*all_;
  bytes_ -= entry.bytes;
  if (entry.is_write) {
    const TimePoint since = std::max(writes_wait_since_.load(std::memory_order_relaxed), entry.added_at);
    writes_wait_since_.store(--writes_ == 0 ? TimePoint::max() : since, std::memory_order_relaxed);
  }
  if (entry.stream != 0) {
    sent_bytes_ -= entry.bytes;
    --sent_calls_;
  }
  return entry;
}

}  // namespace sdk_v1
}  // namespace gyre
