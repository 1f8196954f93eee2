// Lets a plain write compete with transactions.
//
// With a stream or an index, a write needs up to three puts after its read, and a lock needs one. So the lock
// would come first every time. A reservation is a lock that changes nothing, and is never committed. It makes
// transactions wait until the write has replaced it. Safety does not rest on it: anybody may remove it, and
// the write is then outbid.
#pragma once

#include "client/gateways/dynamodb/rows/locks.h"

namespace gyre::dynamodb {

bool IsReservation(const ItemLock& lock);

// As Replace, with a reservation if `plan` needs other puts before that of the row.
// REQUIRES: `found` has no lock.
Task<Replaced> ReserveAndReplace(Cluster& cluster, const ItemPlace& place, const FoundRow& found,
                                 Replacement plan);

}  // namespace gyre::dynamodb
