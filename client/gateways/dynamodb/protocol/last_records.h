// Finds the last record before each note of a stream, while its slots are still there.
//
// Suppose that a consumer has read slot 41, and slot 42 is void. A day later both have expired. Only the note
// can then tell that the consumer has missed nothing.
#pragma once

#include "client/gateways/dynamodb/protocol/settling.h"

namespace gyre::dynamodb {

// Does a bounded part of the work for the oldest note that needs it, and makes no call if none does. `stream`
// is as the catalog has decoded it, and `now_ms` is the cluster's time. Throws Error.
Task<> CheckNextNote(Tables tables, const Stream& stream, uint64_t now_ms);

}  // namespace gyre::dynamodb
