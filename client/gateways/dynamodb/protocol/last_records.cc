// Walks back from a note's counters, and settles the slots on its way.
#include "client/gateways/dynamodb/protocol/last_records.h"

#include <algorithm>

namespace gyre::dynamodb {
namespace {

constexpr uint64_t kCheckNoteAfterMs = 30'000;  // living writers have decided their slots by then
constexpr int kCheckedSlotsMax = 16;            // for each shard in one step

// Lowers `last` past void slots. Returns whether it has reached a record or the previous note.
Task<bool> SkipVoidSlots(Tables tables, const Stream& stream, const Stream::Note& previous, SlotName& last,
                         uint64_t now_ms) {
  for (int slots = 0; last.number > previous.counters[last.shard]; --last.number) {
    if (++slots > kCheckedSlotsMax) co_return false;
    FoundSlot found = co_await ReadSlot(tables.cluster, last);
    if (!found.is_decided()) co_await Settle(tables, stream, found, /*impatient=*/true, now_ms);
    if (!found.is_decided()) co_return false;
    if (found.slot->state == Slot::State::kConfirmed) co_return true;
  }
  last.number = std::min(last.number, previous.LastRecordOf(last.shard));
  co_return true;
}

}  // namespace

Task<> CheckNextNote(Tables tables, const Stream& stream, uint64_t now_ms) {
  const auto previous =
      std::ranges::adjacent_find(stream.notes, [&](const Stream::Note& before, const Stream::Note& note) {
        return before.IsYoungAt(now_ms) && !note.is_checked && note.at_ms + kCheckNoteAfterMs <= now_ms;
      });
  if (previous == stream.notes.end()) co_return;
  Stream::Note note = *std::next(previous);
  note.is_checked = true;
  for (uint8_t shard = 0; shard < stream.shards; ++shard) {
    SlotName last = {stream.id, shard, note.last_records[shard]};
    const bool is_exact = co_await SkipVoidSlots(tables, stream, *previous, last, now_ms);
    note.is_checked &= is_exact;
    note.last_records[shard] = last.number;
  }
  if (note != *std::next(previous)) co_await tables.catalog.streams().ReviseNote(stream.id, *previous, note);
}

}  // namespace gyre::dynamodb
