// Decides a slot that its writer has left missing or open. Readers do this, so a stream needs no job that
// cleans up after dead fronts.
#pragma once

#include "client/gateways/dynamodb/rows/item_writer.h"
#include "client/gateways/dynamodb/rows/slots.h"

namespace gyre::dynamodb {

// Brings `found` up to date, as far as its item tells. If `impatient`, it also makes sure that a write which
// has not landed never will; that is always safe, and makes the writer begin again. `now_ms` is the cluster's
// time. The slot may still be undecided afterwards. Throws Error.
Task<> Settle(Tables tables, const Stream& stream, FoundSlot& found, bool impatient, uint64_t now_ms);

}  // namespace gyre::dynamodb
