// ReturnItemCollectionMetrics, which DynamoDB answers only for tables that have a local index.
#pragma once

#include <algorithm>

#include "client/dynamodb/item/error.h"
#include "client/dynamodb/item/fields.h"
#include "client/dynamodb/table/table.h"

namespace gyre::dynamodb {

inline bool WantsCollectionMetrics(Fields& request) {
  return request.Choice("ReturnItemCollectionMetrics", {"NONE", "SIZE"}) == "SIZE";
}

// For a request that wants them. Throws where DynamoDB would have something to tell.
inline void CheckHasNoCollections(const Table& table) {
  if (!std::ranges::all_of(table.indexes, &Index::global))
    throw Invalid(
        "Gyre does not tell the size of an item collection; leave out ReturnItemCollectionMetrics. gyre node "
        "stats shows the largest partitions");
}

}  // namespace gyre::dynamodb
