// One page of a walk: makes items and index entries agree with each other and with the description.
//
// Both tasks throw Error. They return the cursor of the next page, which is empty at the end. Repeating a
// page does no harm.
#pragma once

#include <string>

#include "client/gateways/dynamodb/rows/item_writer.h"

namespace gyre::dynamodb {

struct MendedPage {
  std::string cursor;
  Failure unreadable = {};  // of the first row that this front cannot read; all others are mended
  bool had_due_items = false;
};

// Rewrites the rows that are locked, lack a tag, have the wrong expiry or name a stream that is gone. Deletes
// the items that are due. Puts the entries that items name but that are missing.
Task<MendedPage> MendItems(Tables tables, TableRef table, std::string cursor);

// Deletes the entries that their item does not name, and no longer can. `index` is of `table`.
Task<std::string> MendEntries(Cluster& cluster, TableRef table, const Index& index, std::string cursor);

}  // namespace gyre::dynamodb
