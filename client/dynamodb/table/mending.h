// One page of a walk: makes items and index entries agree with each other and with the description.
//
// Both functions block and throw Error. They return the cursor of the next page, which is empty at the end.
// Repeating a page does no harm.
#pragma once

#include <string>

#include "client/dynamodb/table/cluster.h"
#include "client/dynamodb/table/item_writer.h"

namespace gyre::dynamodb {

// Rewrites the items that lack a tag or have the wrong expiry, and puts the entries that items name but that
// are missing.
std::string MendItems(Client& client, ItemWriter& writer, const TableRef& table, std::string cursor);

// Deletes the entries that their item does not name, and no longer can.
std::string MendEntries(Client& client, const Table& table, const Index& index, std::string cursor);

}  // namespace gyre::dynamodb
