// The life of a stream after its creation: hourly notes, rollovers, closing, and removal a day later.
//
// Any front may do each step, and several at once. All functions block, and throw Error.
#pragma once

#include <span>

#include "client/gateways/dynamodb/table/catalog.h"

namespace gyre::dynamodb {

// Does what is due. `tables` may be a moment old, and `now_ms` is the cluster's time.
void TendStream(Catalog& catalog, const Stream& stream, std::span<const Table> tables, uint64_t now_ms);

// Begins the walk that removes a stream from its table, once no front makes records for it any more.
void LeaveClosedStream(Catalog& catalog, const Table& table);

// Gives the table a new stream in the place of its old one, which then closes. False if it has none that is
// switched on.
bool RenewStream(Cluster& cluster, Catalog& catalog, const std::string& table_name);

}  // namespace gyre::dynamodb
