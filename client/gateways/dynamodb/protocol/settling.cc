// Asks the item what has become of the put.
#include "client/gateways/dynamodb/protocol/settling.h"

#include <utility>

#include "client/gateways/dynamodb/rows/reservation.h"

namespace gyre::dynamodb {
namespace {

// If the row is anything else and the put did happen, the next writer has confirmed the slot. Then our put of
// the slot is refused.
Slot::State StateBy(const FoundRow& row, const FoundSlot& open) {
  if (row.slot == open.name) return Slot::State::kConfirmed;
  return row.version == open.slot->version ? Slot::State::kOpen : Slot::State::kVoid;
}

// Gives the row another version. That is needed even long after the writer's deadline: a put on an absent key
// that has reached one replica can appear when that replica returns.
Task<Slot::State> FenceOff(Cluster& cluster, const ItemPlace& place, const FoundSlot& open) {
  const FoundRow row = co_await ReadUnlocked(cluster, place);  // a lock is released, and never put again
  if (row.lock || StateBy(row, open) != Slot::State::kOpen) co_return StateBy(row, open);
  Replacement same = Round(place, row.item, row.expires_at_ms).Plan(cluster.random);
  same.beyond_partition_limit = true;
  const Replaced replaced = co_await Replace(cluster, place, row, std::move(same));
  co_return replaced.done() ? Slot::State::kVoid : Slot::State::kOpen;
}

Task<Slot::State> AskItem(Tables tables, const Stream& stream, const FoundSlot& open, bool impatient) {
  ItemPlace place = {.row_key = open.slot->row_key};
  FoundRow row;
  const Failure failure = co_await Try(
      Into(row, ReadRow(tables.cluster, KeyspaceName(stream.table_name, stream.table_id), place.row_key)));
  if (!failure && (!impatient || StateBy(row, open) != Slot::State::kOpen)) co_return StateBy(row, open);
  // A cached description may be older than the stream.
  place.table = co_await tables.catalog.FetchById(stream.table_name, stream.table_id);
  // The keyspace of a deleted table takes writes until it is dropped, but nobody will see them.
  if (place.table == nullptr) co_return Slot::State::kVoid;
  if (failure) throw Error(*failure);
  // The record of a dead writer's reservation would stay pending until a sweep.
  if (row.lock && IsReservation(*row.lock)) co_await Recover(tables.cluster, tables.catalog, row.lock->owner);
  co_return co_await FenceOff(tables.cluster, place, open);
}

}  // namespace

Task<> Settle(Tables tables, const Stream& stream, FoundSlot& found, bool impatient, uint64_t now_ms) {
  FoundSlot decided = found;
  if (found.is_open()) {
    const Slot::State state = co_await AskItem(tables, stream, found, impatient);
    decided.slot->state = state;
  } else if (!found.slot && impatient) {
    decided.slot = {Slot::State::kVoid, now_ms};  // so that the writer's put of the slot is refused
  }
  if (!decided.is_decided()) co_return;

  const Written put = co_await PutSlot(tables.cluster, decided);
  if (put.outbid()) {
    decided = co_await ReadSlot(tables.cluster, found.name);
  } else if (!put.ok()) {
    throw ErrorOf(put.status);
  } else if (decided.slot->state == Slot::State::kVoid) {
    ++tables.cluster.counts->stream_slots_voided;
  }
  found = std::move(decided);
}

}  // namespace gyre::dynamodb
